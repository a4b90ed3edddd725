using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

public sealed class FinishingCheckerTests
{
    [Theory]
    [InlineData("Overloaded")]
    [InlineData("DiskFull")]
    [InlineData(nameof(ResultCode.StateFull))]
    [InlineData(nameof(ResultCode.QueueFull))]
    [InlineData(nameof(ResultCode.TooManyQueues))]
    [InlineData(nameof(ResultCode.IdempotencyFull))]
    public void FinishingIsNotRejectedForCapacityThatNewWorkUses(string rejection)
    {
        foreach (
            OperationKind kind in new[]
            {
                OperationKind.Ack,
                OperationKind.Nack,
                OperationKind.Extend,
                OperationKind.Release,
                OperationKind.Reschedule,
                OperationKind.Cancel,
            }
        )
        {
            HistoryBuilder history = new();
            Operation call = history.OnLease(kind, 1, (20, 30), null, 1);
            call.End = OperationEnd.NotApplied;
            call.Rejection = rejection;
            var violated = Assert.Throws<PropertyViolatedException>(() => FinishingChecker.Check(history.Record()));
            Assert.Equal("P11", violated.Property);
        }
    }

    [Fact]
    public void FinishingMayBeRejectedForItsOwnCapacityASlowDiskOrNoLeader()
    {
        HistoryBuilder history = new();
        Operation full = history.Ack(1, (20, 30), null, 1);
        (full.End, full.Rejection, full.FoundNoCapacity) = (OperationEnd.NotApplied, "Overloaded", true);
        Operation heldUp = history.Ack(1, (20, 3_020), null, 1);
        (heldUp.End, heldUp.Rejection) = (OperationEnd.NotApplied, "Overloaded");
        Operation leaderless = history.Ack(1, (40, 50), null, 1);
        (leaderless.End, leaderless.Rejection) = (OperationEnd.NotApplied, "NoLeader");
        Operation enqueue = history.Enqueue(2, (80, 90), null);
        (enqueue.End, enqueue.Rejection) = (OperationEnd.NotApplied, "DiskFull");
        FinishingChecker.Check(history.Record());
    }
}
