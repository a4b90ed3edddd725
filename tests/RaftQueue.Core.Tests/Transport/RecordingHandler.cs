using System.Collections.Concurrent;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>Records all callbacks and detects violations of the ordering that <see cref="IPeerHandler"/> guarantees.</summary>
internal sealed class RecordingHandler(Func<NodeId, Handshake> handshake) : IPeerHandler
{
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeId, bool> _connected = [];
    private readonly List<Event> _events = [];
    private readonly ConcurrentDictionary<NodeId, int> _inside = new();
    private TaskCompletionSource _changed = New();

    public sealed record Event(string What, NodeId? Peer, string Text, FrameKind? Kind, byte[] Payload);

    /// <summary>Gets the first ordering violation, or null if there was none.</summary>
    public string? Violation { get; private set; }

    public BootstrapResponse BootstrapReply { get; set; } =
        new()
        {
            Incarnation = new Incarnation(1),
            ClusterId = "c",
            Shards = 1,
            MembersDigest = 7,
            BlankShards = [true],
        };

    /// <summary>Gets the first failed dial. It is not in <see cref="Events"/>, because any connection may need a retry.</summary>
    public TaskCompletionSource<string> FirstDialFailure { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Gets or sets a task for which the reader thread waits before it records a message.</summary>
    public Task ReadGate { get; set; } = Task.CompletedTask;

    public List<Event> Events
    {
        get
        {
            lock (_lock)
                return [.. _events];
        }
    }

    public int Count(string what) => Events.Count(item => item.What == what);

    public bool IsConnected(NodeId peer)
    {
        lock (_lock)
            return _connected.GetValueOrDefault(peer);
    }

    public void Connected(NodeId peer, Handshake theirs) =>
        Add(new Event("connected", peer, theirs.Incarnation.ToString(), null, []), connects: true);

    public void Disconnected(NodeId peer, bool orderly) =>
        Add(new Event("disconnected", peer, orderly ? "orderly" : "broken", null, []), connects: false);

    public void Rejected(NodeId? peer, string reason) => Add(new Event("refused", peer, reason, null, []), connects: null);

    public void DialFailed(NodeId peer, string address, string reason) =>
        FirstDialFailure.TrySetResult($"{peer} {address} {reason}");

    public void UnknownPeerDialed(Handshake theirs) =>
        Add(new Event("called", theirs.Node, theirs.PeerAddress, null, []), connects: null);

    public void AlreadyRunning(NodeId node, string reason) =>
        Add(new Event("runs already", node, reason, null, []), connects: null);

    public void Received(NodeId peer, FrameKind kind, ShardId shard, ReadOnlyMemory<byte> payload)
    {
        ReadGate.Wait();
        if (!IsConnected(peer))
            Violation ??= "received while not connected";
        Add(new Event("received", peer, $"shard {shard}", kind, payload.ToArray()), connects: null);
    }

    public void UnknownFrameIgnored(NodeId peer, FrameKind kind) => Add(new Event("ignored", peer, "", kind, []), connects: null);

    public BootstrapResponse RespondToBootstrap() => BootstrapReply;

    public Handshake OurHandshake(NodeId target) => handshake(target);

    /// <summary>
    /// Waits until the recorded events satisfy the predicate. The timeout of 30 seconds allows for a busy machine.
    /// </summary>
    public async Task UntilAsync(Func<List<Event>, bool> predicate)
    {
        var limit = Task.Delay(TimeSpan.FromSeconds(30));
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (predicate(_events))
                    return;
                changed = _changed.Task;
            }

            if (await Task.WhenAny(changed, limit) == limit)
                Assert.Fail(
                    "Timed out; last events:\n"
                        + string.Join('\n', Events.TakeLast(20).Select(item => $"{item.What} {item.Peer} {item.Text}"))
                );
        }
    }

    public Task UntilAsync(string what, int count = 1) => UntilAsync(events => events.Count(item => item.What == what) >= count);

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Add(Event item, bool? connects)
    {
        bool ofPeer = item.Peer is not null && item.What is not ("refused" or "called" or "runs already" or "ignored");
        if (ofPeer && _inside.AddOrUpdate(item.Peer!.Value, 1, (_, inside) => inside + 1) != 1)
            Violation ??= "calls for one peer overlap";
        lock (_lock)
        {
            if (connects is { } now)
            {
                if (_connected.GetValueOrDefault(item.Peer!.Value) == now)
                    Violation ??= $"{item.What} twice";
                _connected[item.Peer!.Value] = now;
            }

            _events.Add(item);
            _changed.TrySetResult();
            _changed = New();
        }

        if (ofPeer)
            _inside.AddOrUpdate(item.Peer!.Value, 0, (_, inside) => inside - 1);
    }
}
