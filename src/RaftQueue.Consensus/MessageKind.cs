namespace RaftQueue.Consensus;

/// <summary>The kind of a <see cref="Message"/>. The numeric values are part of the wire format.</summary>
public enum MessageKind : byte
{
    PreVote = 1,
    PreVoteReply,
    Vote,
    VoteReply,
    Append,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    TimeoutNow,
    CheckpointOffer,
}
