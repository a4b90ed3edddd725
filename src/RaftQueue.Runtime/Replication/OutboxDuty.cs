using System.Collections.Immutable;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// On the leader, delivers the messages that jobs have for other shards and records each result in this shard's log. Delivery is
/// idempotent. A message that its receiver finds invalid is kept, but set aside for the term, so that it delays no other.
/// Runs on the replica loop unless noted otherwise.
/// </summary>
internal sealed class OutboxDuty(ShardReplica replica, NodeShared node)
{
    private const int MaxBatchMessages = JobLimits.MaxMessagesInFlight;
    private const int MaxBatchBytes = 1 << 20; // the last message of a batch may exceed this limit
    private const long RetryMicroseconds = 1_000_000;
    private const long UpgradeWaitMicroseconds = 50_000;

    private ImmutableHashSet<ulong> _setAside = []; // message numbers
    private int _inFlight;
    private long _notBefore;
    private LogIndex _index;

    /// <summary>
    /// Resets the delivery of messages to other shards when a new Raft term starts. Clears the retry delay, and stops waiting for
    /// the log entries that recorded deliveries in earlier terms.
    /// </summary>
    public void TermStarted()
    {
        _setAside = [];
        _notBefore = 0;
        _index = LogIndex.Zero;
    }

    /// <summary>
    /// Starts to deliver the next batch of messages to other shards, unless one is in flight. Called in every loop iteration
    /// while this node is the leader.
    /// </summary>
    public void Run(long nowMicroseconds)
    {
        AppliedView applied = replica.Link.Applied;
        if (!applied.HasMessages || _inFlight > 0 || _index > applied.Index || nowMicroseconds < _notBefore)
            return;
        // While a backup has paused delivery, the shard would reject the delivery confirmations, and the same messages would be
        // sent repeatedly.
        if (replica.NextStampMs() < applied.DeliveryPausedUntilMs)
            return;
        // Until a new leader has applied its predecessor's entries, it may still hold messages that are already confirmed. The
        // receiver would reject them, which would delay all later messages.
        if (applied.Term != replica.Raft.Term)
            return;
        _inFlight = 1;
        ImmutableHashSet<ulong> setAside = _setAside;
        replica.Apply.Post(() =>
        {
            JobStore store = replica.Apply.Store;
            (List<ShardMessage> messages, byte version, LogIndex index) = (
                NextBatch(store, setAside),
                store.ClusterVersion,
                store.AppliedIndex
            );
            replica.Loop.Post(now => Begin(messages, version, index, now));
        });
    }

    /// <summary>Returns the next batch of messages for other shards, limited in count and size. Runs on the apply loop.</summary>
    private static List<ShardMessage> NextBatch(JobStore store, ImmutableHashSet<ulong> setAside)
    {
        var messages = new List<ShardMessage>();
        var blockedMoves = new HashSet<ShardId>(); // A receiver rejects a move until the previous one has arrived.
        int bytes = 0;
        foreach (ShardMessage message in store.Messages())
        {
            bool isMove = message.Type == CommandType.MovedJob;
            if (setAside.Contains(message.From.Sequence) || (isMove && blockedMoves.Contains(message.To)))
            {
                if (isMove)
                    blockedMoves.Add(message.To);
                continue;
            }

            messages.Add(message);
            bytes += message.Body.Length;
            if (messages.Count == MaxBatchMessages || bytes > MaxBatchBytes)
                break;
        }

        return messages;
    }

    private void Begin(List<ShardMessage> messages, byte clusterVersion, LogIndex appliedIndex, long nowMicroseconds)
    {
        // During an upgrade, a message may use features of a version that its shard does not have yet.
        if (messages.Exists(message => replica.Loop.Shard(message.To).Link.Applied.ClusterVersion < clusterVersion))
        {
            _inFlight = 0;
            _notBefore = nowMicroseconds + UpgradeWaitMicroseconds;
            return;
        }

        _inFlight = messages.Count;
        if (messages.Count == 0) // Only a later entry can add a message that is not set aside.
            _index = appliedIndex.Next;
        foreach (ShardMessage message in messages)
            _ = DeliverAsync(message);
    }

    private async Task DeliverAsync(ShardMessage message)
    {
        CommandOutcome outcome = await replica
            .Loop.Shard(message.To)
            .Router.Submit(message.Type, message.Body, out _)
            .ConfigureAwait(false);
        replica.Loop.Post(at => OnDelivered(message, outcome, at));
    }

    private void OnDelivered(ShardMessage message, CommandOutcome outcome, long nowMicroseconds)
    {
        _inFlight--;
        if (outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.InvalidCommand })
        {
            _setAside = _setAside.Add(message.From.Sequence);
            node.Log.Error(
                $"shard {replica.Shard}: shard {message.To} rejected the {message.Type} message {message.From.Sequence} "
                    + "as invalid. "
                    + "The message is kept, and the next leader sends it again. Report this bug."
            );
            return;
        }

        if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok })
        {
            _notBefore = nowMicroseconds + RetryMicroseconds;
            return;
        }

        if (replica.Raft.Role != Role.Leader)
            return;
        var delivered = new DeliveredCommand { Slot = message.From.Slot, Sequence = message.From.Sequence };
        bool isRead =
            CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result)
            && result.Body.TryReadRaw(out delivered.Result);
        Invariant.That(isRead, "the result of a command can be read");
        using var body = new PooledBuffer();
        delivered.Write(new MessagePackWriter(body));
        _index = replica.Raft.LastIndex.Next;
        replica.Proposals.AddOwn(CommandType.Delivered, body.WrittenSpan.ToArray());
    }
}
