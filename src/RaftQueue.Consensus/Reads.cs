using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Implements ReadIndex (Raft thesis 6.4). A read is granted at the commit index of its arrival, once a quorum has acknowledged a
/// heartbeat round that was sent after it arrived. Rounds are numbered per leadership. A reply confirms its own round and earlier
/// ones, but never later ones.
/// </summary>
internal sealed class Reads(NodeState state)
{
    private readonly Queue<Pending> _pending = new();
    private ulong _roundGeneration;

    /// <summary>The number of the latest heartbeat round that was sent.</summary>
    public ulong Round { get; private set; }

    public int Count => _pending.Count;

    private ulong Confirmed { get; set; }

    /// <summary>
    /// Rejects pending reads and resets the numbering of the heartbeat rounds that confirm leadership, in preparation for a new
    /// term as leader.
    /// </summary>
    public void Reset()
    {
        RejectAll();
        Round = 0;
        Confirmed = 0;
    }

    /// <summary>Allocates the number of the heartbeat round that the caller is about to broadcast.</summary>
    public ulong NextRound()
    {
        _roundGeneration = state.Effects.Generation;
        return ++Round;
    }

    /// <summary>
    /// Queues a read until a heartbeat round that has not been sent yet confirms leadership. Returns true if the caller must
    /// broadcast that round now. While an unconfirmed round is in flight, the next round waits for it.
    /// </summary>
    public bool Add(ulong context)
    {
        if (_pending.Count >= state.Options.MaxPendingReads)
        {
            Reject(context);
            return false;
        }

        bool isRoundUnsent = Round > Confirmed && _roundGeneration == state.Effects.Generation;
        ulong round = isRoundUnsent ? Round : Round + 1;
        _pending.Enqueue(new Pending(context, state.CommitIndex, round));
        return round > Round && Confirmed == Round;
    }

    /// <summary>
    /// Records that a quorum has acknowledged this heartbeat round or a later one. Returns true if another round should be sent
    /// now.
    /// </summary>
    public bool Confirm(ulong round)
    {
        if (round > Confirmed)
            Confirmed = round;
        while (_pending.TryPeek(out Pending read) && read.Round <= Confirmed)
        {
            _pending.Dequeue();
            state.Effects.Reads.Add(new ReadResult(read.Context, true, read.Index));
        }

        return _pending.TryPeek(out Pending waiting) && waiting.Round > Round && Confirmed >= Round;
    }

    /// <summary>
    /// Called after the process was paused. Moves all pending reads to the next heartbeat round, because replies from before the
    /// pause no longer prove leadership.
    /// </summary>
    public void ResumeAfterPause()
    {
        for (int i = _pending.Count; i > 0; i--)
        {
            _pending.Enqueue(_pending.Dequeue() with { Round = Round + 1 });
        }
    }

    public void Reject(ulong context) => state.Effects.Reads.Add(new ReadResult(context, false, state.CommitIndex));

    public void RejectAll()
    {
        while (_pending.TryDequeue(out Pending read))
            Reject(read.Context);
    }

    private readonly record struct Pending(ulong Context, LogIndex Index, ulong Round);
}
