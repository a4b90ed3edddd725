using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>
/// A job that was released with <c>dependsOn</c>. The outcome is whether it still waits, and then receives the result.
/// </summary>
/// <param name="forEvent">Whether the job waits for an external job in the other shard, or for a child in its own.</param>
internal sealed class WaitScenario(int otherShard, bool forEvent) : LongJobScenario(otherShard)
{
    private const string Result = "\"awaited\"";

    private JobId _awaited;

    public bool HasResumeState => !forEvent;

    private string Children => BulkShard.QueueOf(Job.Shard.Value, "children");

    private string AwaitedQueue => forEvent ? BulkShard.QueueOf(OtherShard, "events") : Children;

    protected override void Begin(PlainJob job) => Wait(Prepare(job));

    protected override void Kill()
    {
        if (forEvent)
            Send(CommandType.Complete, ItemBodies.Complete(_awaited, error: "denied"), AwaitedQueue);
        else
            Send(CommandType.Nack, Bodies.Nack(Cluster.Lease(Children), dead: true), Children);
        Assert.Equal((JobState.Dead, JobReason.Dependency), (Details.State, Details.Reason));
    }

    protected override void Cancel()
    {
        base.Cancel();
        Assert.False(Cluster.Read(_awaited).State.IsFinished());
    }

    protected override List<LeaseToken> Continue()
    {
        if (Cluster.Read(_awaited).State == JobState.Dead)
            Send(CommandType.Retry, Bodies.CancelOrRetry(_awaited), AwaitedQueue);
        Assert.Empty(Lease());
        FinishAwaited();
        return Lease();
    }

    protected override string Outcome()
    {
        List<LeaseToken> early = Lease();
        Assert.Equal(Job.Sequence, Assert.Single(early.Count > 0 ? early : Continue()).Job.Sequence);
        if (Details.Dependencies.Length == 0)
            return "dropped";
        Assert.Empty(Cluster.Lease(Children));
        Assert.Equal(
            ViewText.Dependency(_awaited.Sequence, _awaited.Shard, JobState.Succeeded, isOpen: false, Result),
            Details.Dependencies
        );
        return early.Count > 0 ? "continues" : "waits";
    }

    protected override string? Late()
    {
        byte[] release = Prepare(new PlainJob());
        Cluster.Advance(LeaseMs);
        Wait(release);
        Send(CommandType.Release, release);
        return null;
    }

    protected override string? InGroup()
    {
        Begin(new PlainJob { Group = "g", Key = "k" });
        Assert.False(TryRunOther(new PlainJob { Group = "g" }));
        Assert.Equal(Job, Cluster.Enqueue(Queue, new PlainJob { Key = "k" }));
        return null;
    }

    protected override string? WithLimit()
    {
        SetLimit(1);
        Begin(new PlainJob { Limits = ["stripe"] });
        Assert.True(TryRunOther(new PlainJob { Limits = ["stripe"] }));
        SetLimit(0);
        Assert.Empty(Continue());
        SetLimit(1);
        return Outcome() == "continues" ? "waits" : "changed";
    }

    protected override string? WithFullQuota()
    {
        byte[] release = Prepare(new PlainJob());
        Cluster.PutQuota("*", maxBytes: 0);
        Wait(release);
        return null;
    }

    /// <summary>Enqueues and leases the job, and returns the release that makes it wait.</summary>
    private byte[] Prepare(PlainJob job)
    {
        Job = Cluster.Enqueue(Queue, job);
        var item = new ModelItem(Assert.Single(Lease()));
        if (!forEvent)
        {
            item = item with { FollowUps = [new(Children, new PlainJob())], DependsOn = [new Dependency { Shard = -1 }] };
            return ItemBodies.Of(CommandType.Release, [item with { Resume = new("1") }]);
        }

        // This release has no state, so only the wait ends the expiry.
        _awaited = Cluster.Enqueue(AwaitedQueue, new PlainJob { IsExternal = true });
        return ItemBodies.Of(CommandType.Release, [item with { DependsOn = [Bodies.DependencyOn(_awaited)] }]);
    }

    private void Wait(byte[] release)
    {
        Send(CommandType.Release, release);
        if (!forEvent)
            _awaited = Cluster.LastCreated;
        Assert.Equal((JobState.Blocked, 0), (Details.State, Details.Attempt));
    }

    private void FinishAwaited()
    {
        if (forEvent)
            Send(CommandType.Complete, ItemBodies.Complete(_awaited, Result), AwaitedQueue);
        else
            Send(CommandType.Ack, Bodies.Ack([Assert.Single(Cluster.Lease(Children))], Result), Children);
    }
}
