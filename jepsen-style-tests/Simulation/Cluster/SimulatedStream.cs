using System.Buffers;
using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>
/// One direction of a simulated connection. It uses the real transport's send queue, frame parser and fragment joiner, so
/// messages are framed, delivered in pieces of any size and reassembled as in production.
/// </summary>
internal sealed class SimulatedStream : IDisposable
{
    private readonly SimulatedConnection _connection;
    private readonly SendQueue _queue;
    private readonly FrameParser _parser = new();
    private readonly MessageJoiner _bulk = new();
    private readonly MessageJoiner _urgent = new();

    public SimulatedStream(
        SimulatedConnection connection,
        NetworkPath path,
        Handshake sender,
        Handshake receiver,
        TransportOptions options
    )
    {
        _connection = connection;
        Path = path;
        Sender = sender;
        Receiver = receiver;
        _queue = new SendQueue(options.MaxBulkBytes, options.MaxUrgentBytes);
        _parser.CompleteHandshake();
    }

    public NetworkPath Path { get; }

    public Handshake Sender { get; }

    public Handshake Receiver { get; }

    public bool IsOpen => _connection.IsOpen;

    /// <summary>Whether the receiver has vanished, so that arriving data is discarded.</summary>
    public bool IsDeadEnd => _connection.DeadEnd == Path.To;

    /// <summary>The earliest time at which the next chunk can be sent.</summary>
    public long SendingUntil { get; set; }

    /// <summary>The arrival time of the latest chunk. No later chunk may arrive earlier.</summary>
    public long LastArrival { get; set; }

    /// <summary>The chunks in flight, in order.</summary>
    public Queue<InFlightBytes> InFlight { get; } = new();

    /// <summary>
    /// The number of writes in <see cref="InFlight"/> that are due but held back, because the receiver is paused or a fault has
    /// stalled the network path.
    /// </summary>
    public int Held { get; set; }

    public bool HasWaiting => _queue.QueuedBytes > 0;

    public bool TryAdd(
        FrameKind kind,
        ShardId shard,
        bool urgent,
        ReadOnlySpan<byte> payload,
        ReadOnlyMemory<byte> rest = default
    ) => _queue.TryAdd(kind, shard, urgent, Sender.Incarnation, Receiver.Incarnation, payload, rest);

    /// <summary>Returns the next bytes to send, in a pooled array. The length is 0 if nothing is queued.</summary>
    public (byte[] Bytes, int Length) TakeChunk()
    {
        ReadOnlyMemory<byte> taken = _queue.Take();
        if (taken.IsEmpty)
            return ([], 0);
        byte[] copy = ArrayPool<byte>.Shared.Rent(taken.Length);
        taken.CopyTo(copy);
        _queue.Sent(taken.Length);
        return (copy, taken.Length);
    }

    /// <summary>Delivers bytes, and passes each message that they complete to the receiver.</summary>
    public void Arrive(in InFlightBytes arrived, SimulatedPeer receiver)
    {
        Parse(arrived.Array.AsSpan(arrived.Start, arrived.Length), receiver);
        if (arrived.Start + arrived.Length == arrived.TotalLength)
            ArrayPool<byte>.Shared.Return(arrived.Array);
    }

    public void Dispose()
    {
        _parser.Dispose();
        _queue.Dispose();
    }

    private void Parse(ReadOnlySpan<byte> bytes, SimulatedPeer receiver)
    {
        while (!bytes.IsEmpty)
        {
            Memory<byte> buffer = _parser.NextBuffer();
            int part = Math.Min(buffer.Length, bytes.Length);
            bytes[..part].CopyTo(buffer.Span);
            _parser.Advance(part);
            bytes = bytes[part..];
            while (
                IsOpen
                && _parser.Take(out FrameHeader header, out byte[] payload) is var found
                && found != FrameParser.ParseResult.NeedsMore
            )
            {
                Require.That(
                    found == FrameParser.ParseResult.Frame,
                    $"P10: the bytes that node {Path.From} sent can be parsed: {_parser.Corruption}"
                );
                Join(header, payload, receiver);
            }

            // Handling a message may have closed the connection or stopped the node.
            if (!IsOpen)
                return;
        }
    }

    private void Join(in FrameHeader header, byte[] payload, SimulatedPeer receiver)
    {
        MessageJoiner lane = (header.Flags & FrameFlags.Urgent) != FrameFlags.None ? _urgent : _bulk;
        Require.That(
            lane.TryAdd(header, payload, out ReadOnlyMemory<byte>? message),
            $"P10: the fragments that node {Path.From} sent can be reassembled"
        );
        if (message is { } complete)
            receiver.Receive(Path.From, header, complete);
    }
}
