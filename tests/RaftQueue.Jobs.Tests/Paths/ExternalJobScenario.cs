using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>An external job. The outcome is whether it still waits for its event, which no worker can supply.</summary>
internal sealed class ExternalJobScenario(int otherShard) : LongJobScenario(otherShard)
{
    private const long TimeoutMs = 24 * HourMs;

    /// <summary>The job's deadline, or null if it must have none.</summary>
    private long? _expiresAt;

    protected override void Begin(PlainJob job)
    {
        Job = Cluster.Enqueue(Queue, job with { IsExternal = true, ExpireAfterMs = job.ExpireAfterMs ?? TimeoutMs });
        _expiresAt = Cluster.Now + TimeoutMs;
    }

    protected override void Kill() => Finish(() => Send(CommandType.Complete, ItemBodies.Complete(Job, error: "denied")));

    protected override void Succeed() => Finish(() => Send(CommandType.Complete, ItemBodies.Complete(Job, "1")));

    protected override void Cancel() => Finish(base.Cancel);

    protected override string Outcome()
    {
        if (Details.State == JobState.Dead && IsRejected())
            return "stays";
        if (Lease().Count > 0)
            return "runs";
        Assert.Equal((JobState.Blocked, JobReason.External, _expiresAt), (Details.State, Details.Reason, Details.ExpiresAt));
        Send(CommandType.Complete, ItemBodies.Complete(Job, Large));
        Assert.Equal((JobState.Succeeded, Large), (Details.State, Details.Result));
        return "waits";
    }

    protected override string? FollowPath(string path)
    {
        if (path == "failure with attempts left")
        {
            Begin(new PlainJob { MaxAttempts = 5 });
            Kill();
            return Details is { State: JobState.Dead, Reason: JobReason.External, Error: "denied" } ? "dies" : null;
        }

        string? outcome = base.FollowPath(path);
        if (path == "move")
            _expiresAt = null;
        return outcome;
    }

    protected override string? Late()
    {
        Begin(new PlainJob());
        Cluster.Advance(TimeoutMs);
        return IsRejected() && Details is { State: JobState.Dead, Reason: JobReason.Expired } ? "refused" : null;
    }

    protected override string? InGroup()
    {
        Begin(new PlainJob { Group = "g" });
        Assert.True(TryRunOther(new PlainJob { Group = "g" }));

        // The completion also does not need the slot, which another job now holds.
        Cluster.Enqueue(Queue, new PlainJob { Group = "g" });
        Assert.Single(Lease());
        return null;
    }

    protected override string? WithLimit()
    {
        SetLimit(1);
        Begin(new PlainJob { Limits = ["stripe"] });
        Assert.True(TryRunOther(new PlainJob { Limits = ["stripe"] }));
        SetLimit(0);
        return null;
    }

    protected override string? WithFullQuota()
    {
        Begin(new PlainJob());
        Cluster.PutQuota(Queue, maxBytes: 0);
        byte[] another = Bodies.Enqueue(Queue, single: false, [new PlainJob { IsExternal = true }]);
        Assert.StartsWith("ByteQuotaExceeded", Cluster.Run(Queue, CommandType.Enqueue, another), StringComparison.Ordinal);
        string outcome = Outcome();
        Assert.InRange(Cluster.UsageOf(Queue).Bytes, Large.Length, 2 * Large.Length);
        return outcome;
    }

    /// <summary>Finishes the job, and advances the clock so that the deadline of a retry differs from the first one.</summary>
    private void Finish(Action finish)
    {
        finish();
        Assert.True(IsRejected());
        Cluster.Advance(1000);
        _expiresAt = Cluster.Now + TimeoutMs;
    }

    private bool IsRejected() =>
        Cluster
            .Run(Queue, CommandType.Complete, ItemBodies.Complete(Job, "2"))
            .StartsWith("WrongState", StringComparison.Ordinal);
}
