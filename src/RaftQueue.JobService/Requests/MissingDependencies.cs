using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>Marks the dependencies of an enqueue command that are known not to exist in their shards.</summary>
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
        var writer = new MessagePackWriter(copy);
        int copied = 0;
        for (int i = 0; i < command.Count; i++)
        {
            Invariant.That(JobSpec.TryRead(ref command.Jobs, out JobSpec job), "the jobs of a valid command can be read");
            if (!body.Overlaps(job.DependsOn, out int start))
                continue;
            copy.Write(body[copied..start]);
            copied = start + job.DependsOn.Length;
            var list = new DependencyList(job.DependsOn);
            DependencyList.WriteStart(writer, list.Count, list.RunsAfterFailure);
            while (list.MoveNext())
                (IdOf(list.Current) is { } id && missing.Contains(id) ? Placeholder : list.Current).Write(writer);
        }

        copy.Write(body[copied..]);
        return copy.Detach();
    }
}
