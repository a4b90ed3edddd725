using System.Runtime.InteropServices;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>Collects the queues and dependencies of a batch's follow-up jobs and waits, which must be authorized.</summary>
internal sealed class FollowUpTargets
{
    private readonly List<byte[]> _queues = [];
    private JobPrivileges _privileges;

    public bool HasDeadJobs => _privileges.HasDeadJobs;

    public ReadOnlySpan<byte[]> Queues => CollectionsMarshal.AsSpan(_queues);

    public List<JobId> Dependencies { get; } = [];

    /// <summary>The <see cref="Dependencies"/> that were looked up and do not exist.</summary>
    public HashSet<JobId> Missing { get; } = [];

    /// <summary>
    /// For each release that waits: its position in the batch, the shard of its job, and the <see cref="Dependencies"/> that it
    /// and its follow-up jobs name, all of which must be external.
    /// </summary>
    public List<(int Index, ShardId Shard, List<JobId> Jobs)> Waits { get; } = [];

    /// <summary>The jobs of <see cref="Waits"/> that were looked up and are not external.</summary>
    public HashSet<JobId> NotExternal { get; } = [];

    /// <summary>Adds the follow-up jobs of one item, and the jobs that it waits for.</summary>
    public void Add(ReadOnlySpan<byte> followUps, ReadOnlySpan<byte> awaited)
    {
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
        {
            if (_queues.Count == 0 || !each.Current.Queue.SequenceEqual(_queues[^1]))
                _queues.Add(each.Current.Queue.ToArray());
            _privileges.Add(each.Current.Job);
            AddDependencies(each.Current.Job.DependsOn);
        }

        AddDependencies(awaited);
    }

    /// <summary>Checks everything except <see cref="Dependencies"/>, whose queues must be looked up.</summary>
    public void Authorize(Caller caller)
    {
        if (_queues.Count > 0)
            caller.Require(Roles.Enqueue, "A follow-up job (then)");
        _privileges.Authorize(caller);
        foreach (byte[] queue in _queues)
            caller.RequireQueue(queue);
    }

    /// <summary>
    /// Corrects the reason for the waits that were rejected because of <see cref="NotExternal"/>. The state machine received
    /// placeholders for those jobs, and therefore reported them as missing.
    /// </summary>
    public void ExplainRejections(LeaseVerbResults results)
    {
        foreach ((int index, _, List<JobId> jobs) in Waits)
        {
            if (results.Tokens[index].Rejection == ResultCode.JobNotFound && jobs.Exists(NotExternal.Contains))
                results.Replace(index, results.Tokens[index] with { Rejection = ResultCode.WaitsForOrdinaryJob });
        }
    }

    private void AddDependencies(ReadOnlySpan<byte> dependsOn)
    {
        for (var each = new DependencyList(dependsOn); each.MoveNext(); )
        {
            Invariant.That(each.Current.Shard >= 0, "the dependency of a follow-up names its shard");
            if (MissingDependencies.IdOf(each.Current) is { } id)
                Dependencies.Add(id);
        }
    }
}
