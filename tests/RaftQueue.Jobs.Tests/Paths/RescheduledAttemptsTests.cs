using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>Of the successful runs of a rescheduled job, only the last is in the attempt history.</summary>
public sealed class RescheduledAttemptsTests : IDisposable
{
    private readonly Shard _shard = new();
    private readonly JobId _id;

    public RescheduledAttemptsTests() => _id = _shard.Enqueue("q", new PlainJob { Payload = "1" })[0];

    private JobDetails Job => _shard.Replica.Snapshot(_id)!;

    [Fact]
    public void EarlierRunsAreOnlyCountedAndDoNotDisplaceFailures()
    {
        string failure = Run(1, AttemptOutcome.Failed);
        string last = Run(2, AttemptOutcome.Rescheduled);
        for (int i = 0; i < 20; i++)
            last = Run(1, AttemptOutcome.Rescheduled);
        Assert.Equal($"{failure};{last}", Job.Attempts);
        Assert.Equal(21, Job.Runs);
        Assert.Null(Job.Error);
    }

    [Fact]
    public void TheLastRunStaysUntilAnotherOneSucceeds()
    {
        string run = Run(1, AttemptOutcome.Rescheduled);
        string failure = Run(1, AttemptOutcome.Failed);
        Assert.Equal($"{run};{failure}", Job.Attempts);
        string success = Run(2, AttemptOutcome.Succeeded);
        Assert.Equal($"{failure};{success}", Job.Attempts);
        Assert.Equal(1, Job.Runs);
    }

    public void Dispose() => _shard.Dispose();

    /// <summary>Leases the job and ends the attempt. Returns the text of the attempt in the history.</summary>
    private string Run(int number, AttemptOutcome outcome)
    {
        _shard.Advance(1_000);
        List<LeaseToken> tokens = _shard.Lease("q");
        long startedAtMs = _shard.Now;
        _shard.Now += 5;
        string? error = outcome == AttemptOutcome.Failed ? "broken" : null;
        if (outcome == AttemptOutcome.Failed)
            _shard.Run(CommandType.Nack, Bodies.Nack(tokens, error, delayMs: 500));
        else if (outcome == AttemptOutcome.Rescheduled)
            _shard.Run(CommandType.Reschedule, Bodies.Reschedule(tokens, delayMs: 500));
        else
            _shard.Run(CommandType.Ack, Bodies.Ack(tokens));
        return ViewText.Attempt(number, "w", startedAtMs, _shard.Now, outcome, error);
    }
}
