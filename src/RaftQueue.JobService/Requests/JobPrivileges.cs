using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>What the new jobs of a request need from the caller besides their queues.</summary>
internal struct JobPrivileges
{
    // The encoded lists of limits. The jobs of a batch usually have the same one, which is then stored once.
    private List<byte[]>? _limits;

    public bool HasDeadJobs { readonly get; private set; }

    /// <summary>The parents that external jobs name, whose queues must be looked up. Null if there are none.</summary>
    public HashSet<JobId>? Parents { readonly get; private set; }

    public void Add(scoped in JobSpec job)
    {
        HasDeadJobs |= job.IsDead;
        if (job.Parent is { } parent)
            (Parents ??= []).Add(parent);
        if (!job.Limits.IsEmpty && (_limits is null || !job.Limits.SequenceEqual(_limits[^1])))
            (_limits ??= []).Add(job.Limits.ToArray());
    }

    /// <exception cref="AccessDeniedException">The caller may not enqueue a dead job, or name a parent or a limit.</exception>
    public readonly void Authorize(Caller caller)
    {
        if (HasDeadJobs)
            caller.Require(Roles.Admin, "Enqueuing a dead job");
        // Such a job may exceed a quota, which a producer must not do.
        if (Parents is not null)
            caller.Require(Roles.Work, "Enqueuing a job with a parent");
        if (_limits is null || !caller.IsRestricted)
            return;
        foreach (byte[] list in _limits)
        {
            for (var names = new LimitNames(list); names.MoveNext(); )
                caller.RequireName("limit", names.Current);
        }
    }
}
