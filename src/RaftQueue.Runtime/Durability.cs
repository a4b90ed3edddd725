namespace RaftQueue.Runtime;

/// <summary>The durability that an acknowledgment guarantees.</summary>
public enum Durability
{
    /// <summary>The entry is fsynced on a majority of the voters.</summary>
    QuorumFsync,

    /// <summary>
    /// A majority has received the entry, and each of these nodes fsyncs it within 50 ms. The entry may be lost if a majority
    /// loses power.
    /// </summary>
    QuorumMemory,
}
