namespace RaftQueue.Consensus;

/// <summary>
/// The result of a proposal. Any result other than <see cref="Accepted"/> means that the proposal had no effect.
/// </summary>
public enum ProposeResult
{
    Accepted,

    NotLeader,

    /// <summary>A leadership transfer is in progress.</summary>
    Transferring,

    /// <summary>
    /// Too many bytes are uncommitted or not yet durable locally. See <see cref="RaftOptions.MaxUncommittedBytes"/>.
    /// </summary>
    Full,

    /// <summary>
    /// The entry is not allowed now. Either it holds a membership other than the next one that the Raft node requested
    /// (<c>RaftNode.WantsMembership</c>), or it holds commands although the log does not have its initial membership yet.
    /// </summary>
    NotWanted,
}
