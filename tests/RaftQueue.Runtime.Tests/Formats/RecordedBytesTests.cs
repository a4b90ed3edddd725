using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

/// <summary>Pins what nodes of different releases exchange during a rolling upgrade.</summary>
public sealed class RecordedBytesTests
{
    private const string One = "0100000000000000";
    private const string Two = One + "0200000000000000";
    private const string Three = Two + "0300000000000000";

    /// <summary>Each kind with the numbers 1, 2, … and, if the kind has data, the data <c>abcd</c>.</summary>
    private static readonly (NodeMessageKind Kind, int Numbers, bool HasData, string Hex)[] s_messages =
    [
        (NodeMessageKind.Commands, 0, true, "010002000000abcd"),
        (NodeMessageKind.Rejected, 2, false, "020200000000" + Two),
        (NodeMessageKind.ReadIndex, 1, false, "030100000000" + One),
        (NodeMessageKind.ReadIndexReply, 3, false, "040300000000" + Three),
        (NodeMessageKind.Lease, 2, true, "050202000000" + Two + "abcd"),
        (NodeMessageKind.LeaseEmpty, 2, false, "060200000000" + Two),
        (NodeMessageKind.LeaseCancel, 1, false, "070100000000" + One),
        (NodeMessageKind.HashWitness, 2, false, "080200000000" + Two),
        (NodeMessageKind.HashReply, 2, false, "090200000000" + Two),
        (NodeMessageKind.Named, 2, false, "0a0200000000" + Two),
        (NodeMessageKind.CheckpointRoots, 2, false, "0b0200000000" + Two),
        (NodeMessageKind.Waiting, 1, false, "0c0100000000" + One),
        (NodeMessageKind.WaitingReply, 1, true, "0d0102000000" + One + "abcd"),
        (NodeMessageKind.Change, 4, true, "0e0402000000" + Three + "0400000000000000" + "abcd"),
        (NodeMessageKind.ChangeReply, 2, false, "0f0200000000" + Two),
        (NodeMessageKind.Removed, 1, false, "100100000000" + One),
        (NodeMessageKind.StepApplied, 1, false, "110100000000" + One),
        (NodeMessageKind.UpgradePoll, 1, false, "120100000000" + One),
        (NodeMessageKind.UpgradePollReply, 1, false, "130100000000" + One),
        (NodeMessageKind.Health, 1, true, "140102000000" + One + "abcd"),
        (NodeMessageKind.SlowLeader, 1, false, "150100000000" + One),
        (NodeMessageKind.Configuration, 0, true, "160002000000abcd"),
    ];

    [Fact]
    public void EveryForwardKindKeepsItsBytes()
    {
        Assert.Equal(Enum.GetValues<NodeMessageKind>(), s_messages.Select(message => message.Kind));
        foreach ((NodeMessageKind kind, int count, bool hasData, string hex) in s_messages)
        {
            ulong[] numbers = [.. Enumerable.Range(1, count).Select(number => (ulong)number)];
            byte[] data = hasData ? [0xab, 0xcd] : [];
            using var buffer = new PooledBuffer();
            NodeMessageCodec.Write(buffer, kind, numbers);
            buffer.Write(data);
            NodeMessageCodec.EndData(buffer);
            byte[] recorded = Convert.FromHexString(hex);
            ForwardBytes.AssertFrozen(recorded, buffer.WrittenSpan.ToArray());
            Assert.True(NodeMessageCodec.TryRead(recorded, out _, out ulong[] readNumbers, out ReadOnlyMemory<byte> readData));
            Assert.Equal(numbers, readNumbers);
            Assert.Equal(data, readData.ToArray());
            for (int length = 0; length < recorded.Length; length++)
                Assert.False(NodeMessageCodec.TryRead(recorded.AsMemory(0, length), out _, out _, out _));
        }
    }

    [Fact]
    public void RejectionReasonsKeepTheirNumbers()
    {
        NotAppliedReason[] reasons =
        [
            NotAppliedReason.NoLeader,
            NotAppliedReason.Overloaded,
            NotAppliedReason.DiskFull,
            NotAppliedReason.Stopping,
            NotAppliedReason.Removed,
            NotAppliedReason.TooLarge,
            NotAppliedReason.CannotRespond,
        ];
        ForwardBytes.AssertFrozen([1, 2, 3, 4, 5, 6, 7], [.. reasons.Select(reason => (byte)reason)]);
    }

    [Fact]
    public void IdentifiersThatClientsHoldKeepTheirText()
    {
        ForwardBytes.AssertFrozen(
            "00000000000010008000000003.10 00000000000010008000000003"u8.ToArray(),
            System.Text.Encoding.ASCII.GetBytes(
                $"{new LeaseToken(new JobId(2, new ShardId(1), 3), 32)} {new OperationId(2, new ShardId(1), 3)}"
            )
        );
    }
}
