using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Faktory.Tests;

public sealed class ErrorTests
{
    [Theory]
    [InlineData(NotAppliedReason.NoLeader, "no leader")]
    [InlineData(NotAppliedReason.Overloaded, "overloaded")]
    [InlineData(NotAppliedReason.DiskFull, "disk is full")]
    [InlineData(NotAppliedReason.Stopping, "stopping")]
    [InlineData(NotAppliedReason.Removed, "removed")]
    [InlineData(NotAppliedReason.TooLarge, "too large")]
    [InlineData(NotAppliedReason.CannotRespond, "stalled")]
    public void ARejectedCommandReportsTheReason(NotAppliedReason reason, string text)
    {
        Assert.Contains(text, FaktoryException.ErrorOf(CommandOutcome.NotApplied(default, reason)), StringComparison.Ordinal);
        Assert.Contains(text, ErrorOfAck(CommandOutcome.NotApplied(default, reason)), StringComparison.Ordinal);
    }

    [Fact]
    public void AnAckWithAnUnknownOutcomeSaysSo() =>
        Assert.Contains("unknown", ErrorOfAck(CommandOutcome.Unknown(default)), StringComparison.Ordinal);

    [Theory]
    [InlineData(ResultCode.StateFull, "at capacity")]
    [InlineData(ResultCode.InvalidCommand, "invalid")]
    public void AnAckThatTheStateMachineRejectsIsAnError(ResultCode code, string text) =>
        Assert.Contains(text, ErrorOfAck(CommandOutcome.Applied(default, default, code, default)), StringComparison.Ordinal);

    [Fact]
    public void AFailedReadReportsTheReason()
    {
        Assert.Contains("no leader", Message(ReadOutcome.Undecided(default)), StringComparison.Ordinal);
        Assert.Contains("stopping", Message(ReadOutcome.Undecided(default), isStopping: true), StringComparison.Ordinal);
        Assert.Contains("lags behind", Message(ReadOutcome.Behind(default)), StringComparison.Ordinal);
        Assert.Contains("no state", Message(ReadOutcome.WithoutState(default)), StringComparison.Ordinal);

        static string Message(ReadOutcome read, bool isStopping = false) => FaktoryException.Of(read, isStopping).Message;
    }

    private static string? ErrorOfAck(CommandOutcome outcome)
    {
        using var batch = new LeaseVerbBatch(LeaseVerb.Ack, shards: 1, key: null);
        batch.Add(Encoding.ASCII.GetBytes(new LeaseToken(new JobId(1, default, 1), 1).ToString()), default);
        return FaktoryException.ErrorOf(new LeaseVerbResults(batch, [outcome]).Tokens[0]);
    }
}
