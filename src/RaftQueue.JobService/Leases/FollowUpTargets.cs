using System.Runtime.InteropServices;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;

namespace RaftQueue.JobService;

/// <summary>Collects the queues and dependencies of a batch's follow-up jobs, which are authorized like enqueues.</summary>
internal sealed class FollowUpTargets
{
    private readonly List<byte[]> _queues = [];
    private JobPrivileges _privileges;

    public bool HasDeadJobs => _privileges.HasDeadJobs;

    public ReadOnlySpan<byte[]> Queues => CollectionsMarshal.AsSpan(_queues);

    public List<JobId> Dependencies { get; } = [];

    /// <summary>The <see cref="Dependencies"/> that were looked up and do not exist.</summary>
    public HashSet<JobId> Missing { get; } = [];

    public void Add(ReadOnlySpan<byte> followUps)
    {
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
        {
            if (_queues.Count == 0 || !each.Current.Queue.SequenceEqual(_queues[^1]))
                _queues.Add(each.Current.Queue.ToArray());
            _privileges.Add(each.Current.Job);
            for (var list = new DependencyList(each.Current.Job.DependsOn); list.MoveNext(); )
            {
                Primitives.Invariant.That(list.Current.Shard >= 0, "the dependency of a follow-up names its shard");
                Dependencies.Add(MissingDependencies.IdOf(list.Current)!.Value);
            }
        }
    }

    /// <summary>Checks everything except <see cref="Dependencies"/>, whose queues must be looked up.</summary>
    public void Authorize(Caller caller)
    {
        caller.Require(Roles.Enqueue, "A follow-up job (then)");
        _privileges.Authorize(caller);
        foreach (byte[] queue in _queues)
            caller.RequireQueue(queue);
    }
}
