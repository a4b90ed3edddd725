using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests jobs that died in another system and are enqueued in the dead state.</summary>
public sealed class ImportedDeadJobTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AnImportedDeadJobKeepsItsErrorAndRunsWhenRetried()
    {
        JobId id = _shard.Enqueue(
            "a",
            new PlainJob
            {
                IsDead = true,
                Error = "no such host",
                MaxAttempts = 2,
            }
        )[0];
        Assert.Equal((JobState.Dead, "no such host", 0L), StatusOf(id));
        Assert.Empty(_shard.Lease("a"));
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(id));
        Assert.Equal(id, Assert.Single(_shard.Lease("a")).Job);
        Assert.Equal((JobState.Leased, "no such host", 1L), StatusOf(id));
    }

    [Fact]
    public void AnImportedDeadJobDoesNotReplaceAWaitingJob()
    {
        JobId waiting = _shard.Enqueue("a", new PlainJob { Key = "k" })[0];
        var dead = new PlainJob
        {
            Key = "k",
            OnConflict = ConflictChoice.Replace,
            IsDead = true,
        };
        Assert.Equal(ResultCode.UniqueConflict, _shard.RunAs(null, CommandType.Enqueue, Bodies.Enqueue("a", false, [dead])));
        Assert.Equal(JobState.Ready, StatusOf(waiting).State);
    }

    private (JobState State, string? Error, long Attempt) StatusOf(JobId id)
    {
        JobDetails snapshot = _shard.Replica.Snapshot(id)!;
        return (snapshot.State, snapshot.Error, snapshot.Attempt);
    }
}
