using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The outgoing queue of one connection. It has an urgent lane and a bulk lane, each limited in bytes. The urgent lane has
/// priority, so an urgent message waits for at most one bulk send of up to 256 KiB. Messages are copied once, into encoded
/// frames, except that a long message is fragmented only as it is sent. Any thread may add and take, but only one sends at a
/// time.
/// </summary>
public sealed class SendQueue(long maxBulkBytes, long maxUrgentBytes) : IDisposable
{
    private const int MaxSpares = 2;
    private readonly Lock _lock = new();
    private readonly SendLane _bulk = new(maxBulkBytes);
    private readonly SendLane _urgent = new(maxUrgentBytes);
    private readonly Stack<SendChunk> _spares = new();
    private SendChunk? _taken;
    private SendLane? _takenFrom;
    private int _takenSent;
    private bool _sending;
    private bool _closed;
    private bool _disposed;

    /// <summary>Gets the size of the frames that have been added but not yet sent.</summary>
    public long QueuedBytes
    {
        get
        {
            lock (_lock)
                return _bulk.Bytes + _urgent.Bytes;
        }
    }

    /// <summary>Gets whether the queue is empty and no send is in progress.</summary>
    public bool IsIdle
    {
        get
        {
            lock (_lock)
                return !_sending && !HasMore;
        }
    }

    private bool HasMore => _taken is not null || !_urgent.IsEmpty || !_bulk.IsEmpty;

    /// <summary>
    /// Adds a message, fragmenting it if it exceeds one frame. The message is a copy of <paramref name="payload"/> followed by
    /// <paramref name="rest"/>, which is retained and must not be modified afterwards. Returns false if the total exceeds
    /// <see cref="FrameHeader.MaxMessageBytes"/>, if the lane is full, or after <see cref="Close"/>.
    /// </summary>
    public bool TryAdd(
        FrameKind kind,
        ShardId shard,
        bool urgent,
        Incarnation sender,
        Incarnation target,
        ReadOnlySpan<byte> payload,
        ReadOnlyMemory<byte> rest = default
    )
    {
        int length = payload.Length + rest.Length;
        if (length > FrameHeader.MaxMessageBytes)
            return false;
        FrameFlags flags = urgent ? FrameFlags.Urgent : FrameFlags.None;
        lock (_lock)
        {
            SendLane lane = urgent ? _urgent : _bulk;
            // A Goodbye frame, which announces a deliberate close, is accepted even if the queue is full, because it is small and
            // is sent only once.
            bool full = lane.Bytes + FramedBytes(length) > lane.MaxBytes && kind != FrameKind.Goodbye;
            if (_closed || full)
                return false;
            if (length <= FrameHeader.MaxPayloadBytes)
            {
                AddFrame(lane, new FrameHeader(kind, flags, shard, length, sender, target), payload, rest.Span);
                return true;
            }

            Span<byte> prefix = stackalloc byte[MessageJoiner.LengthPrefix];
            BinaryPrimitives.WriteInt32LittleEndian(prefix, length);
            var header = new FrameHeader(kind, flags, shard, 0, sender, target);
            if (rest.IsEmpty)
                AddFragments(lane, header, prefix, payload);
            else
                lane.Add(new LongMessage(header, [.. prefix, .. payload], rest), FramedBytes(length));
            return true;
        }
    }

    /// <summary>
    /// Returns the next bytes to send, urgent ones first. The result is empty if nothing is queued or another thread is sending.
    /// A caller that receives bytes must call <see cref="Sent(int)"/>, and the bytes are valid until then.
    /// </summary>
    public ReadOnlyMemory<byte> Take()
    {
        lock (_lock)
        {
            if (_sending)
                return default;
            if (_taken is null)
            {
                SendLane lane = _urgent.IsEmpty ? _bulk : _urgent;
                if (lane.IsEmpty)
                    return default;
                _taken = lane.TakeChunk() ?? lane.TakeFragment(NewChunk());
                _takenFrom = lane;
                _takenSent = 0;
            }

            _sending = true;
            return _taken.Written[_takenSent..];
        }
    }

    /// <summary>
    /// Reports that the first <paramref name="bytes"/> bytes returned by <see cref="Take"/> were sent. The remainder is sent
    /// next. Returns true if more data is queued.
    /// </summary>
    public bool Sent(int bytes)
    {
        lock (_lock)
        {
            Invariant.That(
                _sending && _taken is not null && _takenFrom is not null,
                "only data that was taken is reported as sent"
            );
            _sending = false;
            _takenSent += bytes;
            Invariant.That(_takenSent <= _taken.Length, "no more is sent than was taken");
            if (_takenSent == _taken.Length)
            {
                _takenFrom.Bytes -= _taken.Length;
                Recycle(_taken);
                _taken = null;
            }

            if (_disposed)
                ReleaseTaken();
            return HasMore;
        }
    }

    /// <summary>Rejects further messages. Queued data can still be taken.</summary>
    public void Close()
    {
        lock (_lock)
            _closed = true;
    }

    /// <summary>Drops the queued data. Bytes that are being sent stay valid until that send completes.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _closed = true;
            _disposed = true;
            if (!_sending)
                ReleaseTaken();
            _bulk.Clear();
            _urgent.Clear();
            foreach (SendChunk chunk in _spares)
                chunk.Release();
            _spares.Clear();
        }
    }

    private static long FramedBytes(int payload)
    {
        if (payload <= FrameHeader.MaxPayloadBytes)
            return FrameHeader.Size + payload;
        int frames = (payload + MessageJoiner.LengthPrefix + FrameHeader.MaxPayloadBytes - 1) / FrameHeader.MaxPayloadBytes;
        return ((long)frames * FrameHeader.Size) + MessageJoiner.LengthPrefix + payload;
    }

    private void AddFragments(SendLane lane, FrameHeader header, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> payload)
    {
        FrameFlags continuation = FrameFlags.None;
        while (!payload.IsEmpty)
        {
            int size = Math.Min(payload.Length, FrameHeader.MaxPayloadBytes - prefix.Length);
            FrameFlags flags = header.Flags | continuation | (size < payload.Length ? FrameFlags.MoreFollows : FrameFlags.None);
            AddFrame(lane, header with { Flags = flags, Length = prefix.Length + size }, prefix, payload[..size]);
            payload = payload[size..];
            prefix = default;
            continuation = FrameFlags.Continues;
        }
    }

    private void AddFrame(SendLane lane, in FrameHeader header, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> payload)
    {
        int size = FrameHeader.Size + header.Length;
        SendChunk? chunk = lane.Tail;
        if (chunk is null || !chunk.HasCapacityFor(size))
        {
            chunk = NewChunk();
            lane.Add(chunk);
        }

        Span<byte> frame = chunk.Append(size);
        prefix.CopyTo(frame[FrameHeader.Size..]);
        payload.CopyTo(frame[(FrameHeader.Size + prefix.Length)..]);
        header.Seal(frame);
        lane.Bytes += size;
    }

    private SendChunk NewChunk() => _spares.TryPop(out SendChunk? spare) ? spare : new SendChunk();

    private void ReleaseTaken()
    {
        _taken?.Release();
        _taken = null;
    }

    private void Recycle(SendChunk chunk)
    {
        chunk.Clear();
        if (_spares.Count < MaxSpares && !_closed)
            _spares.Push(chunk);
        else
            chunk.Release();
    }
}
