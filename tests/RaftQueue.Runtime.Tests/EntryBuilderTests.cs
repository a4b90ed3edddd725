using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;
using RaftQueue.Transport;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests how commands become entries: usually by copying, but in place for a long command from another node.</summary>
public sealed class EntryBuilderTests
{
    private const int BodyBytes = 2 * 1024 * 1024;
    private static readonly Incarnation s_origin = new(77);
    private static readonly NodeId s_node = new(2);

    [Fact]
    public void ALongForwardedCommandBecomesTheSameEntryInPlace()
    {
        byte[] body = new byte[BodyBytes];
        new Random(1).NextBytes(body);
        byte[] message = new byte[MessageJoiner.Headroom + 1 + CommandFrame.HeaderSize + body.Length];
        int at = MessageJoiner.Headroom + 1; // Skip the byte that holds the frame kind.
        CommandFrame.WriteHeader(message.AsSpan(at), (ushort)CommandType.Enqueue, s_origin, 5, body.Length);
        body.CopyTo(message, at + CommandFrame.HeaderSize);
        ReadOnlyMemory<byte> there = message.AsMemory(at + CommandFrame.HeaderSize);

        LogEntry moved = Build(new WaitingCommand(CommandType.Enqueue, s_origin, s_node, 5, there, null) { IsAlone = true });
        LogEntry copied = Build(new WaitingCommand(CommandType.Enqueue, s_origin, s_node, 5, body, null));
        Assert.True(copied.Bytes.Span.SequenceEqual(moved.Bytes.Span));
        Assert.True(moved.Bytes.Span.Overlaps(message));
    }

    [Fact]
    public void ACommandIsCopiedIfItHasNoHeadroomOrSharesItsMessage()
    {
        byte[] message = new byte[200];
        ReadOnlyMemory<byte> first = message.AsMemory(CommandFrame.HeaderSize + 1, 50);
        ReadOnlyMemory<byte> second = message.AsMemory(120, 50);
        Assert.False(
            Build(new WaitingCommand(CommandType.Ack, s_origin, s_node, 5, first, null) { IsAlone = true })
                .Bytes.Span.Overlaps(message)
        );
        Assert.False(Build(new WaitingCommand(CommandType.Ack, s_origin, s_node, 6, second, null)).Bytes.Span.Overlaps(message));
        Assert.True(message.AsSpan().IndexOfAnyExcept((byte)0) < 0);
    }

    /// <summary>
    /// Sends large commands through each node, so that forwarded ones are split into fragments and reassembled. All replicas,
    /// including a restarted one, must have the same state.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void LongCommandsThroughFollowersAreTheSameOnAllNodes()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 21, options => options with { WalSegmentBytes = 8 * BodyBytes });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        for (int i = 0; i < 6; i++)
        {
            SimulatedNode through = cluster.Nodes[i % 3];
            cluster.Enqueue(through, "long", $"\"{new string((char)('a' + i), BodyBytes + i)}\"");
        }

        cluster.AwaitSameState();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        cluster.Crash(follower, CrashMode.ProcessDeath);
        cluster.Start(follower);
        cluster.AwaitSameState();
        for (int i = 0; i < 6; i++)
        {
            CommandOutcome leased = cluster.Await(cluster.LeaseAsync(follower, "long", 1, waitMs: 0), "a job");
            Assert.Equal($"\"{new string((char)('a' + i), BodyBytes + i)}\"", TestCommands.Grants(leased)[0].Payload);
        }
    }

    private static LogEntry Build(WaitingCommand command) =>
        EntryBuilder.Build(new ShardId(0), new Term(3), new LogIndex(9), 1_700_000_000_000, [command], 0, 1);
}
