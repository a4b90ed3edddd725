using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Tests editing an existing job. The job keeps its position in the queue and its retry backoff, and the token of an expired
/// lease stays usable, unless the edited fields affect them.
/// </summary>
public sealed class ChangeTests : IDisposable
{
    private const long LeaseMs = 1_000;
    private const long BackOffMs = 5_000;

    private readonly Shard _shard = new();
    private readonly PlainJob _job = new() { Payload = "1", Retry = new RetryPolicy(BackoffKind.Fixed, BackOffMs, BackOffMs, 0) };

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AJobInBackOffStaysThereUnlessATimeIsGiven()
    {
        JobId id = _shard.Enqueue("q", _job)[0];
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q")));
        Change(
            id,
            ChangedFields.Payload | ChangedFields.Priority | ChangedFields.Tags,
            new PlainJob { Payload = "2", Priority = 5 }
        );
        _shard.Advance(BackOffMs - 1);
        Assert.Empty(_shard.Lease("q", pullAheadMs: BackOffMs));
        Change(id, ChangedFields.Schedule, new PlainJob { DelayMs = 0 });
        Assert.Equal(id, Assert.Single(_shard.Lease("q")).Job);
    }

    [Fact]
    public void AReleasedJobKeepsItsPositionUnlessPriorityOrDueTimeChange()
    {
        JobId[] ids = [.. _shard.Enqueue("q", _job, _job, _job)];
        _shard.Run(CommandType.Release, Bodies.Release(_shard.Lease("q")));
        Change(ids[0], ChangedFields.Payload | ChangedFields.Priority, new PlainJob { Payload = "2", Priority = 0 });
        Assert.Equal(ids, LeaseOrder());
        _shard.Now++;
        Change(ids[0], ChangedFields.Schedule, new PlainJob());
        Assert.Equal([ids[1], ids[2], ids[0]], LeaseOrder());
        Change(ids[2], ChangedFields.Priority, new PlainJob { Priority = 1 });
        Assert.Equal([ids[2], ids[1], ids[0]], LeaseOrder());
    }

    [Theory]
    [InlineData(ChangedFields.Payload, false)]
    [InlineData(ChangedFields.Priority | ChangedFields.Schedule | ChangedFields.Tags, true)]
    public void OnlyAPayloadChangeInvalidatesAnExpiredLeaseToken(ChangedFields fields, bool isValid)
    {
        _shard.Enqueue("q", _job);
        LeaseToken token = Assert.Single(_shard.Lease("q", leaseMs: LeaseMs));
        _shard.Advance(LeaseMs);
        Change(
            token.Job,
            fields,
            new PlainJob
            {
                Payload = "2",
                Priority = 5,
                DelayMs = 100,
            }
        );
        Assert.EndsWith(
            isValid ? "\n  Ok" : "\n  LeaseLost",
            _shard.Run(CommandType.Ack, Bodies.Ack([token])),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void ALateReleaseKeepsTheNewDueTime()
    {
        _shard.Enqueue("q", _job);
        LeaseToken token = Assert.Single(_shard.Lease("q", leaseMs: LeaseMs));
        _shard.Advance(LeaseMs);
        Change(token.Job, ChangedFields.Schedule, new PlainJob { DelayMs = 60_000 });
        Assert.EndsWith("\n  Ok", _shard.Run(CommandType.Release, Bodies.Release([token])), StringComparison.Ordinal);
        _shard.Advance(59_999);
        Assert.Empty(_shard.Lease("q"));
        _shard.Advance(1);
        Assert.Single(_shard.Lease("q"));
    }

    [Fact]
    public void ExpiryCountsFromTheNewDueTime()
    {
        JobId id = _shard.Enqueue("q", _job with { ExpireAfterMs = 500 })[0];
        Change(id, ChangedFields.Schedule, new PlainJob { DelayMs = 1_000 });
        _shard.Advance(1_499);
        Change(id, ChangedFields.Priority, new PlainJob { Priority = 1 });
        Assert.Contains("State = Ready", _shard.Text(id), StringComparison.Ordinal);
        _shard.Advance(1);
        Assert.Contains("State = Dead, Reason = Expired", _shard.Text(id), StringComparison.Ordinal);
    }

    private void Change(JobId id, ChangedFields fields, PlainJob job) =>
        Assert.StartsWith("Ok", _shard.Run(CommandType.Change, Bodies.Change(id, fields, job)), StringComparison.Ordinal);

    /// <summary>
    /// Returns the order in which the jobs are leased, then releases them so that their positions are unchanged.
    /// </summary>
    private JobId[] LeaseOrder()
    {
        List<LeaseToken> tokens = _shard.Lease("q", maxJobs: 10);
        _shard.Run(CommandType.Release, Bodies.Release(tokens));
        return [.. tokens.Select(token => token.Job)];
    }
}
