using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>A subscription to the status of a dependency, by a job of this shard or by another shard.</summary>
/// <param name="Entry">
/// The tree entry, which holds the slot of the dependency's record, the subscriber's id with flags, and either the dependent
/// job's slot or the subscribing shard.
/// </param>
internal readonly record struct DependencyLink(TreeEntry Entry)
{
    /// <summary>
    /// The bit that marks a link whose dependent is another shard rather than a job of this shard. It is a high bit, so that such
    /// links sort after the local ones.
    /// </summary>
    private const long RemoteBit = 1L << 55;

    public bool IsRemote => (Entry.Minor & RemoteBit) != 0;

    /// <summary>
    /// The sequence number of the dependent job. If the link instead represents another shard's subscription to the dependency's
    /// status, this is the number of the dependency record in that shard.
    /// </summary>
    public ulong Dependent => (ulong)(Entry.Minor & ~RemoteBit) >> 1;

    /// <summary>Whether the dependent job runs even if this dependency fails (<c>onDependencyFailure: run</c>).</summary>
    public bool RunsAfterFailure => (Entry.Minor & 1) != 0;

    public long DependentSlot => Entry.Value;

    public ShardId Shard => new((ushort)Entry.Value);

    public static DependencyLink OfJob(long record, ulong dependent, long dependentSlot, bool runsAfterFailure) =>
        new(new TreeEntry(record, (long)(dependent << 1) | (runsAfterFailure ? 1L : 0L), dependentSlot));

    /// <summary>
    /// Returns the entry that marks a job as having dependents in another shard. It sorts after the job's records.
    /// </summary>
    public static TreeEntry MarkOf(in JobId job, ShardId shard, ulong number) =>
        new(Dependencies.Key(job.Sequence), RemoteBit | (long)number, shard.Value);

    /// <summary>Returns false if the entry is not a result of <see cref="MarkOf"/>.</summary>
    public static bool TryReadMark(in TreeEntry entry, out ShardId shard, out ulong number)
    {
        (shard, number) = (new ShardId((ushort)entry.Value), (ulong)(entry.Minor & ~RemoteBit));
        return (entry.Minor & RemoteBit) != 0;
    }

    public static DependencyLink OfShard(long record, ShardId shard, ulong number) =>
        new(new TreeEntry(record, RemoteBit | (long)(number << 1), shard.Value));
}
