using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Generates the calls of long jobs: resume states, external jobs, fan-out and waits.</summary>
internal sealed partial class ClientRequests
{
    // A batch of states must fit into a simulated log segment of 1 MiB.
    private const int MaxStateBytes = 128 * 1024;

    private static readonly OperationKind[] OnLongLeases =
    [
        OperationKind.Extend,
        OperationKind.Extend,
        OperationKind.Extend,
        OperationKind.Nack,
        OperationKind.Release,
        OperationKind.Ack,
        OperationKind.Ack,
    ];

    private bool UsesLongJobs => workload.HasLongJobs;

    /// <summary>Uses a recent lease without taking it, so that several clients write its resume state in any order.</summary>
    private ClientCall ContinueWork(Grant grant) =>
        shared.LongJobs.Steps.TakeRunning() is { } running
            ? OnLeases(OperationKind.Extend, [running], key: null)
            : OnLeases(OnLongLeases[(int)_random.NextBelow(OnLongLeases.Length)], [grant], OneIn(4) ? OwnKey : null);

    /// <summary>Adds a resume state, follow-up jobs that refer to each other, or a wait to a call on a lease.</summary>
    private ModelItem WithLongJob(OperationKind kind, ModelItem item, Grant grant, int position)
    {
        if (kind is OperationKind.Extend or OperationKind.Nack or OperationKind.Release && !OneIn(4))
            item = item with
            {
                Resume = new ModelResume(ResumeState(position), OneIn(4) ? null : _random.NextBelow(5), OneIn(2)),
            };
        var random = new SplitMix64((ulong)((8L * _step.Number) + position));
        if (item.Resume is not null && StepWrites.MayPatch(kind, grant, _node.Node!))
            item = shared.LongJobs.Steps.Next(grant, item, random, new VersionGates(cluster.PreviousRelease));
        if (kind == OperationKind.Release && (_step.Kind == StepKind.Wait || OneIn(4)))
            return WithWait(item, grant, position);
        return kind != OperationKind.Extend && OneIn(6) ? item with { FollowUps = FanOut(grant, position) } : item;
    }

    private ClientCall RetryWithState(JobId job, long? version)
    {
        var item = new ModelItem(default(LeaseToken)) { Resume = new(ResumeState(position: 0)) };
        Operation retry = New(OperationKind.Retry, "", job, key: OneIn(4) ? OwnKey : null, ifVersion: version, item: item);
        return Submit(retry, ClientCommands.CancelOrRetry(retry, item.Resume.State));
    }

    private string ResumeState(int position)
    {
        string name = $"s{_step.Number}.{position}";
        bool isBig = _random.NextBelow(100) < workload.BigPercent;
        return isBig ? $"\"{name.PadRight((MaxStateBytes >> (2 * (int)_random.NextBelow(4))) - 2, '~')}\"" : $"\"{name}\"";
    }

    private ModelItem WithWait(ModelItem item, Grant grant, int position)
    {
        List<ModelFollowUp> children = OneIn(3) && shared.LongJobs.HasExternalJobs ? [] : FanOut(grant, position);
        // Only a fair queue accepts a child in the group of the job or an ancestor. Any other group may close a cycle.
        if (children.Count > 0 && OneIn(2) && shared.LongJobs.GroupedAncestorOf(grant.Job) is { } ancestor)
        {
            bool isSameGroup = ancestor.Job != grant.Job || Workload.Limited.Contains(grant.Queue);
            string? group = isSameGroup ? ancestor.Group : Groups[(int)_random.NextBelow(Groups.Length)];
            children[^1] = new ModelFollowUp(ancestor.Queue, children[^1].Job with { Group = group });
        }

        List<Dependency> awaited =
        [
            .. Enumerable
                .Range(0, children.Count)
                .Where(i => i == children.Count - 1 || !OneIn(3))
                .Select(i => new Dependency { EarlierJob = i }),
        ];
        while ((awaited.Count == 0 || OneIn(4)) && AnyEvent(grant) is { } other)
            awaited.Insert((int)_random.NextBelow(awaited.Count + 1), other);
        return item with
        {
            FollowUps = children,
            DependsOn = [.. awaited.Distinct()],
            RunsAfterFailure = OneIn(2),
            DelayMs = OneIn(4) ? item.DelayMs : null,
        };
    }

    /// <summary>
    /// Picks an external job to wait for. Occasionally it picks any job, which the store must reject unless it is external, but
    /// only in the lease's shard: for other shards, that check belongs to the service that the simulator bypasses.
    /// </summary>
    private Dependency? AnyEvent(Grant grant) =>
        OneIn(12) && shared.AnyJob(_random) is ({ } any, _) && any.Shard == grant.Job.Shard ? Of(any)
        : shared.LongJobs.AnyExternalJob(_random) is { } job ? Of(job)
        : null;

    /// <summary>Generates up to four follow-up jobs, mostly for the job's own queue. Some join earlier ones.</summary>
    private List<ModelFollowUp> FanOut(Grant grant, int position)
    {
        var children = new List<ModelFollowUp>();
        for (int i = 0, count = 1 + (int)_random.NextBelow(4); i < count; i++)
        {
            string name = $"c{_step.Number}.{position}.{i}";
            PlainJob child = Job(i) with { Payload = $"\"{name}\"", Bytes = false, ContentType = null };
            // Most children are due and have a high priority, so that many waits end while the faults still run.
            if (!OneIn(4))
                child = child with { DelayMs = null, RunAtMs = null, Priority = JobLimits.MaxPriority };
            if (OneIn(4))
                child = child with { MaxAttempts = 1 };
            if (OneIn(5))
                child = External(child.Key is null ? child with { Key = name } : child);
            else if (i > 0 && child.Key is null && OneIn(2))
                child = child with { DependsOn = Join(grant, earlierJobs: i), RunsAfterFailure = OneIn(3) };
            children.Add(new ModelFollowUp(OneIn(5) ? AnyQueue() : grant.Queue, child));
        }

        return children;
    }

    private List<Dependency> Join(Grant grant, int earlierJobs)
    {
        List<Dependency> joined =
        [
            .. Enumerable.Range(0, earlierJobs).Where(i => i == 0 || OneIn(2)).Select(i => new Dependency { EarlierJob = i }),
        ];
        if (OneIn(5) && AnyEvent(grant) is { } other)
            joined.Add(other);
        return joined;
    }

    /// <summary>Makes one job in ten external, or the first one in a step for that purpose.</summary>
    private void MakeSomeExternal(List<PlainJob> jobs)
    {
        for (int i = 0; i < jobs.Count; i++)
        {
            if ((i == 0 && _step.Kind == StepKind.EnqueueExternal) || OneIn(10))
                jobs[i] = External(jobs[i]);
        }
    }

    private PlainJob External(PlainJob job) =>
        job with
        {
            IsExternal = true,
            DependsOn = [],
            RunsAfterFailure = false,
            ExpireAfterMs = OneIn(3) ? 100 + _random.NextBelow(4_000) : job.ExpireAfterMs,
        };

    /// <summary>
    /// Completes a job that is usually external. There are few different outcomes, so that calls on one job both repeat and
    /// contradict each other.
    /// </summary>
    private ClientCall Complete(JobId job)
    {
        long outcome = _random.NextBelow(6);
        var complete = new Operation
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.Complete,
            Shard = job.Shard,
            InvokedNs = history.NextNs(),
            IdempotencyKey = OneIn(6) ? OwnKey : null,
            KeyBody = $"{_step.Number}",
            Job = job,
            Result = outcome < 3 ? $"{{\"event\":{job.Sequence},\"by\":{outcome / 2}}}" : null,
            Error = outcome > 3 ? $"refusal {outcome} ✗" : null,
        };
        return Submit(complete, ClientCommands.Complete(complete));
    }
}
