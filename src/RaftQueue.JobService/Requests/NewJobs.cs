using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>Jobs to enqueue atomically into one queue. <see cref="EnqueueBuilder"/> creates them.</summary>
public sealed class NewJobs : EncodedRequest
{
    private readonly List<(int Job, JobId Id)>? _dependencies;

    internal NewJobs(PooledBuffer buffer, byte[] queue, bool isSingle, List<(int Job, JobId Id)>? dependencies)
        : base(buffer) => (Queue, IsSingle, _dependencies) = (queue, isSingle, dependencies);

    /// <summary>Whether a job is enqueued as dead, which requires the <c>admin</c> role.</summary>
    public bool HasDeadJobs => Privileges.HasDeadJobs;

    internal byte[] Queue { get; }

    internal bool IsSingle { get; }

    internal JobPrivileges Privileges { get; init; }

    /// <summary>Whether a job may end the holder of a unique key by replacing it, which frees the key for a later job.</summary>
    internal bool MayFreeKeys { get; init; }

    /// <summary>All dependencies on existing jobs, each with the index of the dependent job. Null if there are none.</summary>
    internal List<(int Job, JobId Id)>? Dependencies => _dependencies;

    /// <summary>
    /// Returns the dependencies in other shards, each with the index of the dependent job. Null if there are no dependencies.
    /// </summary>
    internal List<(int Job, JobId Id)>? DependenciesOutside(ShardId shard) =>
        _dependencies is null ? null : Outside(_dependencies, shard);

    // The filter is a separate method, so that a request without dependencies does not allocate its closure.
    private static List<(int Job, JobId Id)> Outside(List<(int Job, JobId Id)> all, ShardId shard) =>
        all.FindAll(one => one.Id.Shard != shard);
}
