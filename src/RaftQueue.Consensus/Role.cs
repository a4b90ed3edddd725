namespace RaftQueue.Consensus;

/// <summary>
/// A node's role in its Raft group. A PreCandidate checks whether it could win an election before it increments its term.
/// </summary>
public enum Role
{
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}
