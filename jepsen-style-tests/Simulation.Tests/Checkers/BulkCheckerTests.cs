using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Verifies that the checks of bulk operations (property P16) accept valid behavior and report each kind of violation.
/// </summary>
public sealed class BulkCheckerTests
{
    private static readonly ModelQueue Queue = new() { Name = "q" };

    [Theory]
    [InlineData(1, 2, true)]
    [InlineData(2, 1, false)]
    public void JobsAreProcessedInEnqueueOrder(ulong first, ulong second, bool holds)
    {
        var operation = new ModelOperation
        {
            Type = CommandType.Purge,
            Queue = Queue,
            JobsInScope = 2,
            MaxConcurrent = 1,
            DoneAt = 1,
        };
        operation.Processed.AddRange([(first, 1), (second, 1)]);
        Expect(holds, "in the order", () => BulkChecker.CheckOrderAndPace([operation], queueCount: 1));
    }

    [Theory]
    [InlineData(10, 10L, true)]
    [InlineData(1_000, 1_000L, false)]
    [InlineData(1_000, null, false)]
    public void ASmallOperationEndsSoon(long ticks, long? doneAt, bool holds)
    {
        var operation = new ModelOperation
        {
            Queue = Queue,
            JobsInScope = 2,
            MaxConcurrent = 2,
            Ticks = ticks,
            DoneAt = doneAt,
        };
        Expect(holds, "ticks for 2 jobs", () => BulkChecker.CheckOrderAndPace([operation], queueCount: 1));
    }

    [Theory]
    [InlineData(7, 8, true)]
    [InlineData(8, 7, false)]
    public void MovedJobsArriveInEnqueueOrder(ulong first, ulong second, bool holds)
    {
        var move = new ModelOperation { Action = BulkAction.Move };
        move.ChangedJobs.AddRange([new ModelJob { Sequence = 1, Queue = Queue }, new ModelJob { Sequence = 2, Queue = Queue }]);
        ModelJob[] copies = [new() { Sequence = first, Origin = "1 in q" }, new() { Sequence = second, Origin = "2 in q" }];
        Expect(holds, "arrived as", () => BulkChecker.CheckArrivals(move, copies.ToLookup(copy => copy.Origin!)));
    }

    [Theory]
    [InlineData(1, false, true)]
    [InlineData(2, false, false)]
    [InlineData(2, true, true)]
    public void ACancelledJobGetsNoNewLeaseUnlessItIsRetried(int fence, bool isRetried, bool holds)
    {
        var cancel = new ModelOperation
        {
            Action = BulkAction.Cancel,
            AcceptedAt = 3,
            FenceBefore = 1,
        };
        cancel.Selected.Add(new ModelJob { Sequence = 1, Queue = Queue });
        HistoryBuilder history = new();
        history.Enqueue(1, (10, 11), 1);
        if (isRetried)
            history.OnLease(OperationKind.Retry, 1, (40, 41), 4, 0);
        history.Lease(1, (20, 51), fence == 1 ? 2 : 5, fence);
        Expect(holds, "matched the job", () => BulkChecker.CheckNoNewLease(history.Record(), default, cancel));
    }

    private static void Expect(bool holds, string finding, Action check)
    {
        if (holds)
            check();
        else
            Assert.Contains(finding, Assert.Throws<PropertyViolatedException>(check).Message, StringComparison.Ordinal);
    }
}
