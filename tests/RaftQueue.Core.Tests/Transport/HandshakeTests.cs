using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

public sealed class HandshakeTests
{
    public static readonly TheoryData<string, string, string> Differences = new()
    {
        { "ClusterId", "c", "d" },
        { "Shards", "4", "5" },
        { "Durability", "quorum-fsync", "quorum-memory" },
    };

    internal static Handshake Change(Handshake handshake, string setting) =>
        setting switch
        {
            "ClusterId" => handshake with { ClusterId = "d" },
            "Shards" => handshake with { Shards = 5 },
            "Durability" => handshake with { Durability = "quorum-memory" },
            _ => throw new ArgumentOutOfRangeException(nameof(setting)),
        };

    [Theory]
    [MemberData(nameof(Differences))]
    public async Task ASettingMismatchIsReportedOnBothSides(string setting, string one, string two)
    {
        await using var first = new TestNode(1);
        await using var second = new TestNode(2, mine => Change(mine, setting));
        first.Start(second);
        second.Start(first);
        await first.Handler.UntilAsync(events => events.Any(item => item.What == "refused" && item.Peer == second.Id));
        await second.Handler.UntilAsync(events => events.Any(item => item.What == "refused" && item.Peer == first.Id));
        Assert.All(first.Handler.Events, item => Assert.Equal($"{setting} is {one} here and {two} on node 2", item.Text));
        Assert.All(second.Handler.Events, item => Assert.Equal($"{setting} is {two} here and {one} on node 1", item.Text));
        Assert.False(first.Send(second, [1]));
    }

    [Fact]
    public async Task AnAddressOfTheWrongNodeIsReportedOnBothSides()
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        two.Start();
        one.Network.UpdatePeers([new PeerAddress(new NodeId(3), two.Address.Address)]);
        one.Network.Start(one.Handler);
        await one.Handler.UntilAsync("refused");
        await two.Handler.UntilAsync("refused");
        Assert.Equal("expected node 3, but node 2 responded", one.Handler.Events[0].Text);
        Assert.Equal("node 1 expected node 3 at this address, but this is node 2", two.Handler.Events[0].Text);
    }

    [Fact]
    public async Task ANodeThatDialsItselfIsRejected()
    {
        await using var one = new TestNode(1);
        await using var impostor = new TestNode(1);
        one.Start();
        impostor.Network.UpdatePeers([new PeerAddress(new NodeId(2), one.Address.Address)]);
        impostor.Network.Start(impostor.Handler);
        await impostor.Handler.UntilAsync("refused");
        Assert.Equal("NodeId is 1 on both sides of the connection", impostor.Handler.Events[0].Text);
    }

    [Fact]
    public void EqualSettingsAgree() =>
        Assert.Null(
            Handshake.Compare(TestNode.HandshakeOf(1, 2), TestNode.HandshakeOf(2, 1) with { Blank = true, HttpAddress = "x:1" })
        );

    [Theory]
    [InlineData(2, 2, null)]
    [InlineData(3, 4, null)]
    [InlineData(
        4,
        5,
        "this node runs RaftQueue 1.1.0 with cluster versions 2 and 3, "
            + "but node 2 runs RaftQueue 9.0.0 with cluster versions 4 and 5"
    )]
    public void ReleasesConnectIfTheyShareAClusterVersion(byte min, byte max, string? rejection)
    {
        Handshake one = TestNode.HandshakeOf(1, 2) with
        {
            MinClusterVersion = 2,
            MaxClusterVersion = 3,
            ReleaseVersion = "1.1.0",
        };
        Handshake two = TestNode.HandshakeOf(2, 1) with
        {
            MinClusterVersion = min,
            MaxClusterVersion = max,
            ReleaseVersion = "9.0.0",
        };
        Assert.Equal(rejection, Handshake.Compare(one, two));
        Assert.Equal(rejection is null, Handshake.Compare(two, one) is null);
    }

    [Theory]
    [InlineData(7, 7, null)]
    [InlineData(7, 0, null)]
    [InlineData(0, 7, null)]
    [InlineData(7, 8, "node 2 belongs to another cluster with the same name")]
    public void OnlyTwoDifferentFoundingIdsConflict(ulong mine, ulong theirs, string? rejection) =>
        Assert.Equal(
            rejection,
            Handshake.Compare(
                TestNode.HandshakeOf(1, 2) with
                {
                    FoundingId = mine,
                },
                TestNode.HandshakeOf(2, 1) with
                {
                    FoundingId = theirs,
                }
            )
        );

    [Fact]
    public void TimeoutsMayDiffer() =>
        Assert.Null(
            Handshake.Compare(
                TestNode.HandshakeOf(1, 2),
                TestNode.HandshakeOf(2, 1) with
                {
                    HeartbeatMs = 1_000,
                    ElectionTimeoutMs = 6_000,
                }
            )
        );

    [Fact]
    public void AHandshakeRoundTrips() =>
        Prop.ForAll(Wire.Handshakes.ToArbitrary(), handshake =>
                ControlMessageCodec.TryDecode(Wire.Encode(handshake), out Handshake? read) && read == handshake
            )
            .Check(Config.QuickThrowOnFailure);

    [Fact]
    public void AFieldOfALaterVersionIsSkipped()
    {
        Handshake handshake = TestNode.HandshakeOf(1, 2);
        byte[] longer = [.. Wire.Encode(handshake), 0x91, 0xa1, 0x41];
        Assert.Equal([0xdc, 0, 19], longer[..3]);
        longer[2]++;
        Assert.True(ControlMessageCodec.TryDecode(longer, out Handshake? read));
        Assert.Equal(handshake, read);
        Assert.False(ControlMessageCodec.TryDecode(longer.AsMemory(0, longer.Length - 1), out Handshake? _));
    }

    [Fact]
    public void TextThatIsUnsafeToLogIsRejected()
    {
        foreach (string text in new[] { "a\nb", new string('x', Handshake.MaxTextBytes + 1) })
            Assert.False(
                ControlMessageCodec.TryDecode(Wire.Encode(TestNode.HandshakeOf(1, 2) with { ClusterId = text }), out Handshake? _)
            );
        byte[] goodbyeWithoutUtf8 = [0x92, 0x00, 0xa1, 0xff];
        Assert.False(ControlMessageCodec.TryDecode(goodbyeWithoutUtf8, out GoodbyeMessage? _));
    }
}
