using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>A job that has stored a resume state. The outcome is whether its next lease has that state.</summary>
internal sealed class ResumeStateScenario(int otherShard) : LongJobScenario(otherShard)
{
    private static readonly ModelResume State = new(Large);

    protected override string Unchanged => "kept";

    /// <summary>Neither the extend nor the release says that the job has started, so only the state ends the expiry.</summary>
    protected override void Begin(PlainJob job)
    {
        LeaseToken token = EnqueueAndLease(job);
        Store(token, State);
        Send(CommandType.Release, Bodies.Release([token]));
    }

    protected override void Kill() => Send(CommandType.Nack, Bodies.Nack(Lease(), dead: true));

    protected override string Outcome()
    {
        Assert.Equal(Job.Sequence, Assert.Single(Lease()).Job.Sequence);
        return Details.ResumeState is null ? "cleared"
            : Details.ResumeState == State.State ? "kept"
            : "changed";
    }

    protected override string? FollowPath(string path) =>
        path switch
        {
            "failure with attempts left" => StoreWithNack(),
            "prefetch" => PrefetchAfterFailure(),
            _ => base.FollowPath(path),
        };

    protected override string? Late()
    {
        LeaseToken late = EnqueueAndLease(new PlainJob());
        Cluster.Advance(LeaseMs);
        Store(late, State);
        Cluster.Advance(LeaseMs);
        Cluster.Advance(HourMs);
        List<LeaseToken> next = Lease();
        byte[] stale = ItemBodies.Of(CommandType.Extend, [new ModelItem(late) { LeaseMs = LeaseMs, Resume = new("0") }]);
        Assert.Contains("LeaseLost", Cluster.Run(Queue, CommandType.Extend, stale), StringComparison.Ordinal);
        Send(CommandType.Release, Bodies.Release(next));
        return null;
    }

    protected override string? InGroup()
    {
        Begin(new PlainJob { Group = "g" });
        Cluster.Enqueue(Queue, new PlainJob { Group = "g" });
        return null;
    }

    protected override string? WithLimit()
    {
        Begin(new PlainJob { Limits = ["stripe"] });
        SetLimit(0);
        Assert.Empty(Lease());
        SetLimit(1);
        return null;
    }

    protected override string? WithFullQuota()
    {
        LeaseToken token = EnqueueAndLease(new PlainJob());
        Cluster.PutQuota(Queue, maxBytes: 0);
        Send(CommandType.Release, new ModelItem(token) { Resume = State });
        Assert.InRange(Cluster.UsageOf(Queue).Bytes, Large.Length, 2 * Large.Length);
        return null;
    }

    private string? StoreWithNack()
    {
        Send(CommandType.Nack, new ModelItem(EnqueueAndLease(new PlainJob())) { Resume = State });
        Cluster.Advance(HourMs);
        return null;
    }

    /// <summary>A released job is never prefetched, so this one gets its state from a failed attempt.</summary>
    private string PrefetchAfterFailure()
    {
        StoreWithNack();
        Cluster.Enqueue(Queue, new PlainJob { Priority = 9 });
        LeaseToken prefetched = Cluster.Prefetch(Queue)[1];
        Send(CommandType.Release, Bodies.Release([prefetched]));
        return Outcome();
    }

    private LeaseToken EnqueueAndLease(PlainJob job)
    {
        Job = Cluster.Enqueue(Queue, job);
        return Assert.Single(Lease());
    }

    private void Store(LeaseToken token, ModelResume state) =>
        Send(CommandType.Extend, new ModelItem(token) { LeaseMs = LeaseMs, Resume = state });
}
