using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.Transport;

namespace RaftQueue.Runtime.Tests;

/// <summary>Sends a node the messages that a peer with a newer release may send.</summary>
public sealed class NewerPeerTests : IDisposable
{
    private const ulong Number = 77;

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 41);
    private readonly List<(NodeId From, byte[] Payload)> _sent = [];
    private readonly List<string> _ignored = [];
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _follower;

    public NewerPeerTests()
    {
        _cluster.StartAll();
        _leader = _cluster.AwaitLeader();
        _follower = _cluster.Nodes.Find(node => node != _leader)!;
        _cluster.Enqueue(_follower, "work", "0");
        _cluster.AwaitSameState();
        _cluster.Network.Sent = (from, _, kind, _, payload) =>
        {
            if (kind == FrameKind.Forward)
                _sent.Add((from, payload.ToArray()));
        };
        _cluster.Timeline.Watch = line =>
        {
            if (line.Contains("ignored", StringComparison.Ordinal))
                _ignored.Add(line);
        };
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>The replies are compared with their specified bytes, which pins the order of the fields on both sides.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void RequestsGetTheirSpecifiedReplies(bool isExtended)
    {
        JobStore store = _leader.Node!.Parts.Applies[0].Store;
        (ulong index, ulong hash) = ((ulong)store.AppliedIndex.Value, store.StateHash);
        byte[] lease = TestCommands.Lease("none"u8, 1, 60_000);
        byte[] command = new byte[CommandFrame.HeaderSize];
        CommandFrame.WriteHeader(command, (ushort)CommandType.Enqueue, new Incarnation(5), Number, 0);

        Exchange(_leader, NodeMessageKind.ReadIndex, [Number], [], NodeMessageKind.ReadIndexReply, [Number, 1, index]);
        Exchange(_leader, NodeMessageKind.Lease, [Number, 0], lease, NodeMessageKind.LeaseEmpty, [Number, index]);
        Exchange(_leader, NodeMessageKind.HashWitness, [index, hash], [], NodeMessageKind.HashReply, [index, hash]);
        Exchange(_leader, NodeMessageKind.Waiting, [Number], [], NodeMessageKind.WaitingReply, [Number]);
        Exchange(_leader, NodeMessageKind.Change, [Number, 3, 8, 0], [(byte)'\n'], NodeMessageKind.ChangeReply, [Number, 3]);
        Exchange(_leader, NodeMessageKind.Change, [Number, 4, 0, 99], [(byte)'\n'], NodeMessageKind.ChangeReply, [Number, 10]);
        Exchange(_follower, NodeMessageKind.UpgradePoll, [Number], [], NodeMessageKind.UpgradePollReply, [Number]);
        Exchange(_follower, NodeMessageKind.Commands, [], command, NodeMessageKind.Rejected, [1, Number]);

        void Exchange(
            SimulatedNode to,
            NodeMessageKind kind,
            ulong[] numbers,
            byte[] data,
            NodeMessageKind reply,
            ulong[] expected
        )
        {
            _sent.Clear();
            Deliver(to, FrameKind.Forward, ForwardBytes.Of(kind, numbers, data, isExtended));
            ForwardBytes.AssertFrozen(ForwardBytes.Of(reply, expected), AwaitSent(to, reply));
        }
    }

    [Fact]
    public void EveryKindAcceptsFurtherNumbers()
    {
        foreach (NodeMessageKind kind in Enum.GetValues<NodeMessageKind>())
            Deliver(
                _follower,
                FrameKind.Forward,
                ForwardBytes.Of(kind, [0, 0, 0, 0], new byte[kind == NodeMessageKind.Health ? sizeof(long) : 0], isExtended: true)
            );
        _cluster.RunFor(50);
        Assert.Empty(_ignored);
    }

    [Fact]
    public void UnknownKindsAreLoggedAtABoundedRate()
    {
        byte[] raft = [1, 0, 1, 0, 80, 0, 0, 0, 98, .. new byte[79]];
        for (int round = 1; round <= 2; round++)
        {
            for (int i = 0; i < 5; i++)
            {
                HandlerOf(_follower).UnknownFrameIgnored(_leader.Id, (FrameKind)97);
                Deliver(_follower, FrameKind.Raft, raft);
                Deliver(_follower, FrameKind.Forward, [99, 0, 0, 0, 0, 0]);
            }

            _cluster.RunFor(31_000);
            foreach (int kind in new[] { 97, 98, 99 })
                Assert.Equal(round, _ignored.Count(line => line.Contains($"kind {kind} from node", StringComparison.Ordinal)));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(99)]
    public void ARejectionWithAnUnknownReasonCanBeRetried(ulong reason)
    {
        _cluster.Network.Cut(_follower.Id, _leader.Id);
        ValueTask<CommandOutcome> enqueue = _cluster.EnqueueAsync(_follower, "work", "1");
        ulong number = BitConverter.ToUInt64(AwaitSent(_follower, NodeMessageKind.Commands), ForwardBytes.NumbersOffset + 16);
        Deliver(_follower, FrameKind.Forward, ForwardBytes.Of(NodeMessageKind.Rejected, [reason, number], isExtended: true));
        Assert.Equal(CommandOutcome.NotApplied(default, NotAppliedReason.Overloaded), _cluster.Await(enqueue, "the rejection"));
    }

    /// <summary>Besides unknown results, this covers no response, and a leader that accepts (1) and steps down (2).</summary>
    [Theory]
    [InlineData]
    [InlineData(99)]
    [InlineData(256)]
    [InlineData(1, 2)]
    public void AChangeWithAnUnknownResultHasAnUnknownOutcome(params int[] results)
    {
        _cluster.Network.Cut(_follower.Id, _leader.Id);
        Task<ClusterChangeResult> change = _follower.Node!.ChangeAsync(
            default,
            new ClusterChange(ClusterChangeKind.Remove, new NodeId(8))
        );
        ulong number = BitConverter.ToUInt64(AwaitSent(_follower, NodeMessageKind.Change), ForwardBytes.NumbersOffset);
        foreach (int result in results)
            Deliver(
                _follower,
                FrameKind.Forward,
                ForwardBytes.Of(NodeMessageKind.ChangeReply, [number, (ulong)result], isExtended: true)
            );
        _cluster.Network.Isolate(_follower.Id);
        Assert.Equal(ClusterChangeResult.InProgress, _cluster.Await(new ValueTask<ClusterChangeResult>(change), "the timeout"));
    }

    private static IPeerHandler HandlerOf(SimulatedNode node) => ((SimulatedPeer)node.Node!.Parts.Shared.Network).Handler!;

    /// <summary>Delivers a message to the leader as if from the follower, or to the follower as if from the leader.</summary>
    private void Deliver(SimulatedNode to, FrameKind kind, byte[] payload)
    {
        HandlerOf(to).Received(to == _leader ? _follower.Id : _leader.Id, kind, default, payload);
        HandlerOf(to).EndOfBatch();
    }

    private byte[] AwaitSent(SimulatedNode from, NodeMessageKind kind)
    {
        byte[]? Find() => _sent.Find(sent => sent.From == from.Id && sent.Payload[0] == (byte)kind).Payload;
        _cluster.RunUntil(() => Find() is not null, $"node {from.Id} sends {kind}", 1_000);
        return Find()!;
    }
}
