using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>Marks the dependencies of a command that are known not to exist in their shards.</summary>
internal static class MissingDependencies
{
    /// <summary>
    /// Replaces a missing dependency. It is a job id in the command's own shard that is never assigned, so the state machine
    /// rejects the command as it would for any missing job.
    /// </summary>
    public static readonly Dependency Placeholder = new()
    {
        Sequence = ulong.MaxValue,
        Slot = JobId.MaxSlot,
        Shard = -1,
    };

    /// <summary>Returns the id of a dependency, or null if it is a job of the same command or names no shard.</summary>
    public static JobId? IdOf(Dependency dependency) =>
        dependency is { Slot: not 0, Shard: >= 0 }
            ? new JobId(dependency.Sequence, new ShardId((ushort)dependency.Shard), dependency.Slot)
            : null;

    public static List<(int Job, JobId Id)> Among(List<(int Job, JobId Id)> dependencies, HashSet<JobId> missing) =>
        dependencies.FindAll(one => missing.Contains(one.Id));

    /// <summary>Returns a copy of an enqueue command in which the given dependencies are placeholders.</summary>
    public static ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> body, HashSet<JobId> missing)
    {
        // The state machine rejects an unreadable command regardless of its dependencies.
        if (!EnqueueCommand.TryRead(body, out EnqueueCommand command))
            return body.ToArray();
        using var copy = new PooledBuffer();
        var rewriter = new Rewriter(body, copy);
        for (var jobs = command.ReadJobs(); jobs.MoveNext(); )
            rewriter.Replace(jobs.Current.DependsOn, missing, keepsShards: false);
        return rewriter.Finish();
    }

    /// <summary>
    /// Like <see cref="Replace"/>, for the follow-up jobs and waits of a command on leases. A placeholder keeps the shard of its
    /// dependency, which determines whether the follow-up is rejected or dies. A release that waits is always rejected, and also
    /// if it names a job that is not external.
    /// </summary>
    public static ReadOnlyMemory<byte> ReplaceInFollowUps(LeaseVerb verb, ReadOnlySpan<byte> body, FollowUpTargets targets)
    {
        if (!LeaseVerbCommand.TryReadStart(body, out LeaseVerbCommand command))
            return body.ToArray();
        using var copy = new PooledBuffer();
        var rewriter = new Rewriter(body, copy);
        HashSet<JobId> unawaitable = [.. targets.Missing, .. targets.NotExternal];
        for (int i = 0; i < command.Count; i++)
        {
            ReleaseItem release = default;
            ReadOnlySpan<byte> followUps = verb switch
            {
                LeaseVerb.Ack when AckItem.TryRead(ref command.Items, out AckItem item) => item.FollowUps,
                LeaseVerb.Nack when NackItem.TryRead(ref command.Items, out NackItem item) => item.FollowUps,
                LeaseVerb.Reschedule when RescheduleItem.TryRead(ref command.Items, out RescheduleItem item) => item.FollowUps,
                LeaseVerb.Release when ReleaseItem.TryRead(ref command.Items, out release) => release.FollowUps,
                _ => default, // The state machine rejects a command with an unreadable item as a whole.
            };
            bool waits = !release.DependsOn.IsEmpty;
            for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
                rewriter.Replace(each.Current.Job.DependsOn, waits ? unawaitable : targets.Missing, keepsShards: !waits);
            rewriter.Replace(release.DependsOn, unawaitable, keepsShards: false);
        }

        return rewriter.Finish();
    }

    /// <summary>Copies a command while its dependency lists are replaced in the order in which they appear.</summary>
    private ref struct Rewriter(ReadOnlySpan<byte> body, PooledBuffer copy)
    {
        private ReadOnlySpan<byte> _rest = body;

        public void Replace(scoped ReadOnlySpan<byte> dependsOn, HashSet<JobId> missing, bool keepsShards)
        {
            if (dependsOn.IsEmpty)
                return;
            Invariant.That(_rest.Overlaps(dependsOn, out int start), "a dependency list is part of its command");
            copy.Write(_rest[..start]);
            _rest = _rest[(start + dependsOn.Length)..];
            var writer = new MessagePackWriter(copy);
            var list = new DependencyList(dependsOn);
            DependencyList.WriteStart(writer, list.Count, list.RunsAfterFailure);
            while (list.MoveNext())
            {
                Dependency placeholder = keepsShards ? Placeholder with { Shard = list.Current.Shard } : Placeholder;
                (IdOf(list.Current) is { } id && missing.Contains(id) ? placeholder : list.Current).Write(writer);
            }
        }

        public readonly ReadOnlyMemory<byte> Finish()
        {
            copy.Write(_rest);
            return copy.Detach();
        }
    }
}
