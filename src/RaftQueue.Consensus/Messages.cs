using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Builds outgoing messages and holds back those that depend on state that is not yet durable. A message is only sent once its
/// term is durable on this node, and a vote is only granted once that vote is durable.
/// </summary>
internal sealed class Messages(NodeState state)
{
    private readonly List<Message> _held = [];

    public void PreVote(NodeId to) =>
        Send(
            new Message(state, MessageKind.PreVote, to)
            {
                Term = state.Term.Next,
                Index = state.Log.LastIndex,
                LogTerm = state.Log.LastTerm,
            }
        );

    public void Vote(NodeId to, bool force) =>
        Send(
            new Message(state, MessageKind.Vote, to)
            {
                Index = state.Log.LastIndex,
                LogTerm = state.Log.LastTerm,
                Force = force,
            }
        );

    public void VoteReply(MessageKind kind, NodeId to, Term term, bool reject) =>
        Send(new Message(state, kind, to) { Term = term, Reject = reject });

    public void Append(NodeId to, LogIndex previous, Term previousTerm, IReadOnlyList<LogEntry> entries, ulong round) =>
        Send(
            new Message(state, MessageKind.Append, to)
            {
                Index = previous,
                LogTerm = previousTerm,
                Entries = entries,
                Commit = state.CommitIndex,
                Context = round,
            }
        );

    public void AppendReply(NodeId to, LogIndex match, ulong round) =>
        Send(new Message(state, MessageKind.AppendReply, to) { Index = match, Context = round });

    public void AppendRejection(NodeId to, LogIndex rejected, LogIndex hint, Term hintTerm, ulong round) =>
        Send(
            new Message(state, MessageKind.AppendReply, to)
            {
                Index = rejected,
                Reject = true,
                HintIndex = hint,
                HintTerm = hintTerm,
                Context = round,
            }
        );

    public void Heartbeat(NodeId to, ulong round, LogIndex match, Term matchTerm) =>
        Send(
            new Message(state, MessageKind.Heartbeat, to)
            {
                Index = match,
                LogTerm = matchTerm,
                Commit = state.CommitIndex,
                Context = round,
            }
        );

    public void HeartbeatReply(NodeId to, ulong round) =>
        Send(
            new Message(state, MessageKind.HeartbeatReply, to)
            {
                Reject = state.IsLogStalled,
                Force = state.WantsCheckpoint,
                Unfit = state.IsUnfit,
                ApplyStuckMs = state.ApplyStuckMs,
                Context = round,
            }
        );

    public void TimeoutNow(NodeId to) => Send(new Message(state, MessageKind.TimeoutNow, to));

    public void CheckpointOffer(NodeId to) =>
        Send(
            new Message(state, MessageKind.CheckpointOffer, to)
            {
                Index = state.Log.CheckpointIndex,
                LogTerm = state.Log.CheckpointTerm,
            }
        );

    /// <summary>
    /// Discards the messages that are waiting for the term or vote to become durable. Called when a new term starts.
    /// </summary>
    public void DropHeld() => _held.Clear();

    /// <summary>Sends the messages that were held back until a term or vote became durable, if it now is.</summary>
    public void ReleaseHeld()
    {
        int kept = 0;
        for (int i = 0; i < _held.Count; i++)
        {
            Message message = _held[i];
            if (CanSend(message))
                state.Effects.Messages.Add(message);
            else
                _held[kept++] = message;
        }

        _held.RemoveRange(kept, _held.Count - kept);
    }

    private void Send(Message message)
    {
        Invariant.That(message.To != state.Self, "a node does not send messages to itself");
        if (CanSend(message))
        {
            state.Effects.Messages.Add(message);
            return;
        }

        // A newer message supersedes an older one of the same kind, so at most one is held per kind and peer.
        _held.RemoveAll(held => held.Kind == message.Kind && held.To == message.To);
        _held.Add(message);
    }

    private bool CanSend(Message message) =>
        message.Kind switch
        {
            MessageKind.PreVote or MessageKind.PreVoteReply => true,
            MessageKind.VoteReply when !message.Reject => state.Durable == new HardState(message.Term, message.To),
            _ => message.Term <= state.Durable.Term,
        };
}
