namespace RaftQueue.Transport;

/// <summary>
/// The queued data of one priority (bulk or urgent) in a <see cref="SendQueue"/>: chunks of frames, and long messages that are
/// not yet fragmented. Guarded by the queue's lock.
/// </summary>
internal sealed class SendLane(long maxBytes)
{
    private readonly Queue<(SendChunk? Chunk, LongMessage? Message)> _waiting = new();

    public long MaxBytes { get; } = maxBytes;

    /// <summary>Gets or sets the size of the frames that have been added but not yet sent.</summary>
    public long Bytes { get; set; }

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>
    /// Gets the last queued buffer of frames, to which more frames may be appended if it has space. Null if nothing is queued or
    /// the last item is a message that still has to be fragmented.
    /// </summary>
    public SendChunk? Tail { get; private set; }

    /// <summary>
    /// Queues a buffer that the caller will fill with frames. The caller must add their size to <see cref="Bytes"/>.
    /// </summary>
    public void Add(SendChunk chunk)
    {
        _waiting.Enqueue((chunk, null));
        Tail = chunk;
    }

    public void Add(LongMessage message, long framedBytes)
    {
        _waiting.Enqueue((null, message));
        Tail = null;
        Bytes += framedBytes;
    }

    /// <summary>
    /// Dequeues the next buffer of encoded frames to send. Returns null if the next item is instead a message too long for one
    /// frame, which the caller must dequeue in pieces with <c>TakeFragment</c>.
    /// </summary>
    public SendChunk? TakeChunk()
    {
        if (_waiting.Peek().Chunk is not { } chunk)
            return null;
        _waiting.Dequeue();
        if (chunk == Tail)
            Tail = null;
        return chunk;
    }

    /// <summary>Fills <paramref name="chunk"/> with the next fragment of the long message at the front, and returns it.</summary>
    public SendChunk TakeFragment(SendChunk chunk)
    {
        LongMessage message = _waiting.Peek().Message!;
        message.WriteNextFragment(chunk);
        if (message.IsComplete)
            _waiting.Dequeue();
        return chunk;
    }

    public void Clear()
    {
        foreach ((SendChunk? chunk, _) in _waiting)
            chunk?.Release();
        _waiting.Clear();
        Tail = null;
        Bytes = 0;
    }
}
