using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.TestKit;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>
/// Connects nodes in virtual time. Messages are encoded and decoded by the real transport code. In between they are delayed,
/// dropped, duplicated, held back or cut off, according to the network conditions and faults.
/// </summary>
internal sealed class SimulatedNetwork(FakeClock clock, RandomStreams streams, LivelockGuard guard)
{
    /// <summary>The exclusive upper bound of node ids.</summary>
    public const int MaxNodes = 9;

    private const long MinLatency = 100;
    private const long LatencySpread = 900;
    private const long DialSpread = 3_000;
    private const long HoldMicroseconds = 10_000;
    private const int MaxChunksInFlight = 500;

    private TransportOptions _options = new() { Self = default, ListenAddress = "" };

    private readonly SortedDictionary<NodeId, SimulatedPeer> _peers = [];
    private readonly SimulatedConnection?[,] _connections = new SimulatedConnection?[MaxNodes, MaxNodes];
    private readonly NetworkPath?[,] _paths = new NetworkPath?[MaxNodes, MaxNodes];
    private readonly HashSet<(NodeId, NodeId)> _dialling = [];
    private readonly PriorityQueue<Action, (long At, long Order)> _queue = new();
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private long _order;
    private bool _mayConnect;

    /// <summary>The maximum number of bytes queued for sending on a connection.</summary>
    public long MaxQueuedBytes
    {
        get => _options.MaxBulkBytes;
        set => _options = _options with { MaxBulkBytes = value };
    }

    public NetworkConditions Conditions { get; set; } = new();

    /// <summary>
    /// Whether nodes may belong to different clusters, which otherwise fails the run. Such nodes never connect, and learn of each
    /// other through <see cref="SimulatedPeer.DialOtherCluster"/>.
    /// </summary>
    public bool HasOtherClusters { get; set; }

    public NetworkEffectTally Effects { get; } = new();

    /// <summary>Returns the time until which a node is paused. Data that arrives earlier waits in its sockets.</summary>
    public Func<NodeId, long> PausedUntil { get; set; } = static _ => 0;

    /// <summary>
    /// The number of chunks sent so far. A chunk is the batch of bytes that a connection's send queue releases in one write.
    /// </summary>
    public long Chunks { get; private set; }

    /// <summary>A hash of every chunk's send time, sender, receiver and bytes.</summary>
    public ulong Digest { get; private set; }

    /// <summary>
    /// The latency of each request in a checkpoint transfer between nodes, in addition to the time needed to send its bytes.
    /// </summary>
    public long TransferMicroseconds { get; set; } = 300;

    /// <summary>The total bytes of state pages and page tables that checkpoint transfers between nodes have carried.</summary>
    public long TransferBytes { get; set; }

    /// <summary>Called before a node responds to a peer's request for checkpoint data.</summary>
    public Action<NodeId>? BeforeTransferResponse { get; set; }

    /// <summary>Rewrites the checkpoint metadata that the sender of a transfer announces.</summary>
    public Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>? RewriteTransferInfo { get; set; }

    /// <summary>Called when a node lacks a page of the checkpoint that it is sending.</summary>
    public Action<NodeId>? PageMissing { get; set; }

    public long NextDueMicroseconds => _queue.TryPeek(out _, out (long At, long Order) next) ? next.At : long.MaxValue;

    public long NowMicroseconds => clock.MonotonicMicroseconds;

    private long Now => clock.MonotonicMicroseconds;

    public SimulatedPeer Join(NodeId id, ITransferSource source)
    {
        var peer = new SimulatedPeer(this, id, source);
        _peers[id] = peer;
        _mayConnect = true;
        return peer;
    }

    public SimulatedPeer? Find(NodeId id) => _peers.GetValueOrDefault(id);

    /// <summary>Removes a node whose process has ended, and breaks its connections.</summary>
    public void Leave(NodeId id)
    {
        RequireOwnThread();
        if (_peers.Remove(id, out SimulatedPeer? gone))
            gone.IsGone = true;
        for (int other = 1; other < MaxNodes; other++)
            Disconnect(id, new NodeId(other));
    }

    /// <summary>
    /// Removes a machine without notifying its peers. Their connections stay open and discard all data until the machine returns
    /// and resets them.
    /// </summary>
    public void Vanish(NodeId id)
    {
        RequireOwnThread();
        if (_peers.Remove(id, out SimulatedPeer? gone))
            gone.IsGone = gone.IsSilent = true;
        for (int number = 1; number < MaxNodes; number++)
        {
            var other = new NodeId(number);
            if (Between(id, other) is not { } connection)
                continue;
            if (Find(other) is null || connection.DeadEnd is not null)
                Disconnect(id, other);
            else
                connection.DeadEnd = id;
        }
    }

    /// <summary>Blocks traffic in one direction. Connections stay open, as with an unplugged cable.</summary>
    public void Cut(NodeId from, NodeId to) => Path(from, to).Cuts++;

    public void Isolate(NodeId id)
    {
        foreach (NodeId other in _peers.Keys)
        {
            Cut(id, other);
            Cut(other, id);
        }
    }

    /// <summary>Undoes one <see cref="Cut"/>.</summary>
    public void Uncut(NodeId from, NodeId to)
    {
        NetworkPath path = Path(from, to);
        path.Cuts = Math.Max(0, path.Cuts - 1);
        _mayConnect = true;
    }

    public void Clog(NodeId from, NodeId to, long untilMicroseconds) => Path(from, to).CloggedUntil = untilMicroseconds;

    /// <summary>
    /// Makes all current clogs (faults that hold back a path's traffic) permanent, except on the paths that match the predicate.
    /// </summary>
    public void KeepClogs(Func<NodeId, NodeId, bool> unless)
    {
        foreach (NetworkPath? path in _paths)
        {
            if (path is not null && path.CloggedUntil > Now && !unless(path.From, path.To))
                path.CloggedUntil = ManualLoopHost.Forever;
        }
    }

    /// <summary>
    /// Ends all injected network faults on the paths that match the predicate, or on all paths if it is null. With a predicate,
    /// those paths also become exempt from background message loss and delay.
    /// </summary>
    public void Heal(Func<NodeId, NodeId, bool>? where = null)
    {
        foreach ((NodeId from, NodeId to) in Pairs())
            Path(from, to);
        foreach (NetworkPath? path in _paths)
        {
            // Faults are also cleared on the paths of nodes that are currently down.
            if (path is null || (where is not null && !where(path.From, path.To)))
                continue;
            path.Cuts = 0;
            path.CloggedUntil = Math.Min(path.CloggedUntil, Now);
            path.LosesKind = null;
            path.BreaksTransfers = false;
            path.CorruptsTransfers = false;
            path.IsCalm = where is not null;
        }

        _mayConnect = true;
    }

    /// <summary>Called for every frame that a node sends, whether or not it arrives.</summary>
    public FrameWatch? Sent { get; set; }

    public bool IsCut(NodeId from, NodeId to) => Path(from, to).IsCut;

    public bool IsConnected(NodeId a, NodeId b) => Between(a, b) is not null;

    public NetworkPath Path(NodeId from, NodeId to) =>
        _paths[from.Value, to.Value] ??= new NetworkPath(from, to, streams.Open("path", from.Value, to.Value));

    /// <summary>Signals that the set of peers that a node wants to connect to may have changed.</summary>
    public void WantedPeersChanged() => _mayConnect = true;

    public bool Send(
        NodeId from,
        NodeId to,
        FrameKind kind,
        ShardId shard,
        bool urgent,
        ReadOnlySpan<byte> start,
        ReadOnlyMemory<byte> rest = default
    )
    {
        if (Between(from, to) is not { } connection)
            return false;
        ReadOnlySpan<byte> whole = rest.IsEmpty ? start : [.. start, .. rest.Span];
        ReadOnlySpan<byte> payload = whole;
        SimulatedStream stream = connection.From(from);
        Sent?.Invoke(from, stream.Sender.Incarnation, kind, urgent, payload);
        NetworkPath path = stream.Path;
        if (path.IsCut)
            return true;
        if (Happens(path, path.IsCalm ? 0 : Conditions.LossPercent))
        {
            Effects.Count(NetworkEffect.Lost);
            return true;
        }

        if (path.LosesKind is { } lost && kind == FrameKind.Raft && (payload = Without(lost, payload)).IsEmpty)
            return true;
        if (kind == FrameKind.Raft && !path.IsCalm)
        {
            if (Happens(path, Conditions.ReplayPercent))
                SendLater(
                    stream,
                    kind,
                    shard,
                    urgent,
                    payload,
                    path.Random.NextBelow(NetworkConditions.MaxReplayMs * (path.Random.NextBelow(4) == 0 ? 1000L : 10L)),
                    NetworkEffect.Doubled
                );
            if (Happens(path, Conditions.OvertakenPercent))
            {
                SendLater(stream, kind, shard, urgent, payload, path.Random.NextBelow(20_000), NetworkEffect.Overtaken);
                return true;
            }
        }

        bool isWhole = payload == whole;
        if (!stream.TryAdd(kind, shard, urgent, isWhole ? start : payload, isWhole ? rest : default))
            return false;
        path.SentCount++;
        if (Now >= stream.SendingUntil)
            Transmit(stream);
        return true;
    }

    /// <summary>Runs the events that are due. Returns false if there were none.</summary>
    public bool RunDue()
    {
        if (_mayConnect)
            DialMissing();
        bool worked = false;
        while (_queue.TryPeek(out _, out (long At, long Order) next) && next.At <= Now)
        {
            _queue.Dequeue()();
            worked = true;
            guard.RecordEvent(static () => "the network");
        }

        return worked;
    }

    public void At(long microseconds, Action action)
    {
        RequireOwnThread();
        _queue.Enqueue(action, (microseconds, _order++));
    }

    /// <summary>Breaks the connection and drops the data in flight. The nodes reconnect soon unless the path is cut.</summary>
    public void Disconnect(NodeId a, NodeId b)
    {
        if (Between(a, b) is not { } connection)
            return;
        Between(a, b) = null;
        connection.Dispose();
        _mayConnect = true;
        Find(a)?.Disconnected(b);
        Find(b)?.Disconnected(a);
    }

    private ref SimulatedConnection? Between(NodeId a, NodeId b) =>
        ref _connections[Math.Min(a.Value, b.Value), Math.Max(a.Value, b.Value)];

    private IEnumerable<(NodeId, NodeId)> Pairs() =>
        _peers.Keys.SelectMany(from => _peers.Keys.Where(to => to != from).Select(to => (from, to)));

    /// <summary>
    /// Fails if called from a thread other than the simulation's, because work on a pool thread would make the run
    /// nondeterministic.
    /// </summary>
    private void RequireOwnThread() =>
        Require.That(Environment.CurrentManagedThreadId == _thread, "P10: a simulated cluster runs on a single thread");

    private static bool Happens(NetworkPath path, int percent) => percent > 0 && path.Random.NextBelow(100) < percent;

    /// <summary>Returns the payload without the messages of one kind; it is empty if no others remain.</summary>
    private static byte[] Without(MessageKind lost, ReadOnlySpan<byte> payload)
    {
        var messages = new List<Message>();
        Require.That(MessageCodec.TryDecode(payload.ToArray(), messages), "P10: the messages that a node sends can be decoded");
        messages.RemoveAll(message => message.Kind == lost);
        if (messages.Count == 0)
            return [];
        using var buffer = new PooledBuffer();
        MessageCodec.Encode(messages, buffer);
        return buffer.WrittenSpan.ToArray();
    }

    private void SendLater(
        SimulatedStream stream,
        FrameKind kind,
        ShardId shard,
        bool urgent,
        ReadOnlySpan<byte> payload,
        long microseconds,
        NetworkEffect why
    )
    {
        byte[] copy = payload.ToArray();
        long before = stream.Path.SentCount;
        At(Now + microseconds, () =>
        {
            // A delayed message is delivered even if the nodes have reconnected in the meantime, unless either has a new
            // incarnation (its disk was replaced).
            NodeId from = stream.Path.From;
            if (Between(from, stream.Path.To) is not { } connection)
                return;
            SimulatedStream current = connection.From(from);
            bool same =
                current.Sender.Incarnation == stream.Sender.Incarnation
                && current.Receiver.Incarnation == stream.Receiver.Incarnation;
            if (!same || current.Path.IsCut || !current.TryAdd(kind, shard, urgent, copy))
                return;
            if (why != NetworkEffect.Overtaken || current.Path.SentCount > before)
                Effects.Count(why);
            if (Now >= current.SendingUntil)
                Transmit(current);
        });
    }

    /// <summary>
    /// Sends the next chunk from the stream's send queue. If more data is queued, schedules another send for when the bandwidth
    /// limit allows it.
    /// </summary>
    private void Transmit(SimulatedStream stream)
    {
        if (!stream.IsOpen || stream.InFlight.Count >= MaxChunksInFlight)
            return;
        (byte[] bytes, int length) = stream.TakeChunk();
        if (length == 0)
            return;
        NetworkPath path = stream.Path;
        Chunks++;
        Digest =
            SplitMix64.Mix(Digest ^ (ulong)Now)
            + ((ulong)(path.From.Value * 31 + path.To.Value) << 32)
            + Crc32C.Compute(bytes.AsSpan(0, length));
        if (Conditions.BytesPerMs > 0)
            stream.SendingUntil = Now + (length * 1000L / Conditions.BytesPerMs);
        long arrival = Math.Max(Now, stream.SendingUntil) + MinLatency + path.Random.NextBelow(LatencySpread);
        arrival += path.DelayMs * 1000;
        if (Conditions.LatePerMille > 0 && !path.IsCalm && path.Random.NextBelow(1000) < Conditions.LatePerMille)
        {
            arrival += path.Random.NextBelow(Conditions.LateMs * 1000L);
            Effects.Count(NetworkEffect.Late);
        }

        int first = Happens(path, Conditions.SplitPercent) ? 1 + (int)path.Random.NextBelow(length) : length;
        Travel(stream, new InFlightBytes(bytes, 0, first, length), arrival);
        if (first < length)
            Travel(stream, new InFlightBytes(bytes, first, length - first, length), arrival + path.Random.NextBelow(2_000));
        if (stream.HasWaiting)
            At(stream.SendingUntil, () => Transmit(stream));
    }

    private void Travel(SimulatedStream stream, in InFlightBytes bytes, long arrival)
    {
        stream.LastArrival = Math.Max(arrival, stream.LastArrival);
        stream.InFlight.Enqueue(bytes);
        At(stream.LastArrival, () => Arrive(stream));
    }

    /// <summary>
    /// Delivers the oldest write in flight on the stream. A connection preserves order, so this applies even if the arrival timer
    /// of a later write fired first.
    /// </summary>
    private void Arrive(SimulatedStream stream)
    {
        // Data in flight is lost with its connection.
        if (!stream.IsOpen || stream.IsDeadEnd || Find(stream.Path.To) is not { } receiver)
            return;
        if (stream.Held > 0)
        {
            stream.Held++;
        }
        else if (IsHeld(stream))
        {
            stream.Held = 1;
            At(Now + HoldMicroseconds, () => Release(stream));
        }
        else
        {
            stream.Arrive(stream.InFlight.Dequeue(), receiver);
        }
    }

    /// <summary>Delivers the data that was held back while the network path was stalled or the receiver was paused.</summary>
    private void Release(SimulatedStream stream)
    {
        if (!stream.IsOpen || stream.IsDeadEnd || Find(stream.Path.To) is not { } receiver)
            return;
        if (IsHeld(stream))
        {
            At(Now + HoldMicroseconds, () => Release(stream));
            return;
        }

        int held = stream.Held;
        stream.Held = 0;
        for (int i = 0; i < held && stream.IsOpen; i++)
            stream.Arrive(stream.InFlight.Dequeue(), receiver);
        if (stream.IsOpen && stream.HasWaiting)
            Transmit(stream);
    }

    private bool IsHeld(SimulatedStream stream) => stream.Path.CloggedUntil > Now || PausedUntil(stream.Path.To) > Now;

    private void DialMissing()
    {
        _mayConnect = false;
        foreach (SimulatedPeer one in _peers.Values)
        {
            foreach (SimulatedPeer other in _peers.Values)
            {
                Introduce(one, other);
                if (one.Id >= other.Id || !CanConnect(one, other) || !_dialling.Add((one.Id, other.Id)))
                    continue;
                (NodeId, NodeId) pair = (one.Id, other.Id);
                long pause = MinLatency + Path(one.Id, other.Id).Random.NextBelow(DialSpread);
                At(Now + pause, () =>
                {
                    _dialling.Remove(pair);
                    _mayConnect = true;
                    if (Find(pair.Item1) is { } a && Find(pair.Item2) is { } b && CanConnect(a, b))
                        Connect(a, b);
                });
            }
        }
    }

    /// <summary>
    /// Notifies node <c>called</c> that a peer that it does not know has tried to connect. This attempt fails, but the node may
    /// then accept the peer's next attempt.
    /// </summary>
    private void Introduce(SimulatedPeer caller, SimulatedPeer called)
    {
        if (called.Handler is null || !caller.Wants(called.Id) || called.Wants(caller.Id) || caller == called)
            return;
        if (CanReach(caller, called))
            called.Handler.UnknownPeerDialed(ThroughCodec(caller.Handler!.OurHandshake(called.Id)));
    }

    private bool CanConnect(SimulatedPeer one, SimulatedPeer other) =>
        Between(one.Id, other.Id) is null or { DeadEnd: not null }
        && one.Wants(other.Id)
        && other.Wants(one.Id)
        && CanReach(one, other);

    private bool CanReach(SimulatedPeer one, SimulatedPeer other) =>
        !IsCut(one.Id, other.Id) && !IsCut(other.Id, one.Id) && !(HasOtherClusters && one.IsFoundedSeparatelyFrom(other));

    private void Connect(SimulatedPeer one, SimulatedPeer other)
    {
        Handshake mine = ThroughCodec(one.Handler!.OurHandshake(other.Id));
        Handshake theirs = ThroughCodec(other.Handler!.OurHandshake(one.Id));
        Require.That(Handshake.Compare(mine, theirs) is null, "P11: nodes of one cluster accept each other");
        // One end may still hold a connection to the other's previous process. The new connection replaces it.
        Disconnect(one.Id, other.Id);
        Between(one.Id, other.Id) = new SimulatedConnection(
            Path(one.Id, other.Id),
            Path(other.Id, one.Id),
            mine,
            theirs,
            _options
        );
        one.Connected(other.Id, theirs);
        other.Connected(one.Id, mine);
    }

    /// <summary>Encodes and decodes a message, as the receiver would see it.</summary>
    public static T ThroughCodec<T>(T message)
        where T : class, IControlMessage<T>
    {
        using var buffer = new PooledBuffer();
        ControlMessageCodec.Encode(message, buffer);
        Require.Readable(ControlMessageCodec.TryDecode(buffer.WrittenMemory, out T? decoded));
        return decoded;
    }
}
