using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Transport.Tests;

/// <summary>Tests mutual TLS between nodes.</summary>
public sealed class PeerTlsTests : IDisposable
{
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly X509Certificate2 _authority;
    private readonly X509Certificate2 _other;

    public PeerTlsTests() => (_authority, _other) = (Authority(), Authority());

    public void Dispose()
    {
        _authority.Dispose();
        _other.Dispose();
        _key.Dispose();
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task MessagesOfAllSizesArriveInOrderAndAStopIsOrderly()
    {
        await using TestNode one = Node(1, Of(_authority));
        TestNode two = Node(2, Of(_authority));
        one.Start(two);
        two.Start(one);
        await one.UntilConnectedAsync(two);
        await two.UntilConnectedAsync(one);
        byte[][] sent = [.. new[] { 0, 1, 100, 60_000, 3_000_000, 5 }.Select(RandomNumberGenerator.GetBytes)];
        foreach (byte[] payload in sent)
            Assert.True(one.Send(two, payload));
        Assert.True(two.Send(one, [9], urgent: true));
        await two.Handler.UntilAsync("received", sent.Length);
        await one.Handler.UntilAsync("received");
        Assert.Equal(sent, two.Handler.Events.Where(item => item.What == "received").Select(item => item.Payload));
        await two.DisposeAsync();
        await one.Handler.UntilAsync("disconnected");
        Assert.Equal("orderly", one.Handler.Events.Last(item => item.What == "disconnected").Text);
    }

    /// <summary>The caller sends messages of 60 KB itself, and the writer thread sends those of 1 MB.</summary>
    [Theory]
    [InlineData(true, 60_000, false)]
    [InlineData(true, 1_000_000, false)]
    [InlineData(true, 1_000_000, true)]
    [InlineData(false, 60_000, false)]
    public async Task APeerThatStopsReadingBlocksNoSenderAndLosesNothing(bool hasTls, int messageBytes, bool senderStops)
    {
        await using TestNode two = Node(2, hasTls ? Of(_authority) : null);
        await using TestNode one = Node(1, hasTls ? Of(_authority) : null);
        await ConnectAsync(one, two);
        var resume = new TaskCompletionSource();
        two.Handler.ReadGate = resume.Task;
        List<byte[]> sent;
        Task stopping;
        try
        {
            sent = await Task.Run(() => FillAsync(one, two, messageBytes)).WaitAsync(TimeSpan.FromSeconds(20));
            Assert.True(one.Send(two, [1], urgent: true));
            Assert.True(two.Send(one, [2]));
            await one.Handler.UntilAsync("received");
            stopping = senderStops ? one.DisposeAsync().AsTask() : Task.CompletedTask;
        }
        finally
        {
            resume.SetResult();
        }

        List<byte[]> received = await ReceiveAsync(two, sent.Count + 1);
        Assert.InRange(received.FindIndex(payload => payload is [1]), 0, sent.Count - 1);
        Assert.Equal(sent, received.Where(payload => payload is not [1]), AreEqual);
        await stopping;
    }

    [Fact]
    public async Task ConcurrentSendersInBothDirectionsKeepTheirOrder()
    {
        await using TestNode one = Node(1, Of(_authority));
        await using TestNode two = Node(2, Of(_authority));
        await ConnectAsync(one, two);
        byte[][] sent = [.. Enumerable.Range(0, 900).Select(i => RandomNumberGenerator.GetBytes(i % 50 == 0 ? 100_000 : 1 + i))];
        static int SenderOf(byte[] payload) => payload[0] % 3;
        await Task.WhenAll(
            from payloads in sent.GroupBy(SenderOf)
            from node in new[] { one, two }
            select Task.Run(() => Assert.All(payloads, payload => Assert.True(node.Send(node == one ? two : one, payload))))
        );
        foreach (TestNode node in new[] { one, two })
            Assert.Equal(sent.OrderBy(SenderOf), (await ReceiveAsync(node, sent.Length)).OrderBy(SenderOf), AreEqual);
    }

    [Fact]
    public async Task ACheckpointTransferOpens()
    {
        await using TestNode one = Node(1, Of(_authority));
        await using TestNode two = Node(2, Of(_authority));
        var source = new PageSource(pages: 1) { Info = RandomNumberGenerator.GetBytes(40_000) };
        two.Network.TransferSource = source;
        await ConnectAsync(one, two);
        TransferOpening opening = await one.Network.Transfers.OpenAsync(two.Id, default, default, CancellationToken.None);
        await using ITransferStream? stream = opening.Stream;
        Assert.Equal(source.Info, stream?.Info.ToArray());
    }

    [Theory]
    [InlineData("another authority's")]
    [InlineData("none")]
    [InlineData("for another host")]
    public async Task AnInvalidCertificatePreventsTheConnectionAndIsReported(string certificate)
    {
        await using TestNode one = Node(1, Of(_authority));
        await using TestNode two = Node(
            2,
            certificate switch
            {
                "none" => null,
                "for another host" => Of(_authority, IPAddress.Parse("127.0.0.9")),
                _ => Of(_other),
            }
        );
        one.Start(two);
        // Node 2 must not dial node 1 if node 2's certificate is for another host, because node 1 could still accept that
        // certificate on a connection that node 2 opens.
        if (certificate != "for another host")
            two.Start(one);
        else
            two.Network.Start(two.Handler);
        await one.Handler.UntilAsync("refused");
        Assert.Contains("PeerTls", one.Handler.Events.First(item => item.What == "refused").Text, StringComparison.Ordinal);
        if (certificate != "for another host")
            await two.Handler.UntilAsync("refused");
        Assert.DoesNotContain(one.Handler.Events.Concat(two.Handler.Events), item => item.What == "connected");
    }

    [Fact]
    public async Task ACertificateCannotAuthenticateAnotherNode()
    {
        await using TestNode one = Node(1, Of(_authority));
        // This node has the certificate of node 3 but claims to be node 2.
        await using TestNode three = Node(2, Of(_authority, IPAddress.Parse("127.0.0.3")));
        one.Network.UpdatePeers([new PeerAddress(three.Id, "127.0.0.2:1")]);
        one.Network.Start(one.Handler);
        three.Start(one);
        await one.Handler.UntilAsync("refused");
        await three.Handler.UntilAsync("refused");
        Assert.All(one.Handler.Events.Concat(three.Handler.Events), item =>
            Assert.Equal("node 2 presented a certificate that is not valid for its address 127.0.0.2:1 (see PeerTls)", item.Text)
        );
    }

    /// <summary>
    /// A node must accept a connection from a member whose address it does not know yet. This happens on a new node, whose
    /// settings list only the other nodes, and on a node that was down while the member was added.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ANodeWhoseAddressIsNotKnownYetIsAdmitted(bool hasTls)
    {
        await using TestNode one = Node(1, hasTls ? Of(_authority) : null);
        await using TestNode two = Node(2, hasTls ? Of(_authority, IPAddress.Parse("127.0.0.2")) : null);
        one.Network.UpdatePeers([new PeerAddress(two.Id, "")]);
        one.Network.Start(one.Handler);
        two.Start(one);
        await one.UntilConnectedAsync(two);
    }

    [Fact]
    public async Task ACallerWithoutACertificateGetsNoResponse()
    {
        await using TestNode one = Node(1, Of(_authority));
        one.Start();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, one.Network.LocalEndPoint.Port);
        using var stream = new System.Net.Security.SslStream(new NetworkStream(socket), false, (_, shown, _, _) =>
            shown is not null
        );
        // This succeeds, because in TLS 1.3 the server validates the client's certificate only after the client has finished its
        // handshake.
        await stream.AuthenticateAsClientAsync("127.0.0.1");
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            if (await stream.ReadAsync(new byte[1]) == 0)
                throw new IOException("closed");
        });
        await one.Handler.UntilAsync("refused");
    }

    [Fact]
    public void ACertificateThatPeersWouldRejectIsDetectedAtStartup()
    {
        Assert.Null(Of(_authority).FindValidationError());
        Assert.NotNull(new PeerTls(Leaf(_other, IPAddress.Loopback), [], [_authority]).FindValidationError());
        Assert.NotNull(
            new PeerTls(Leaf(_authority, IPAddress.Loopback, "1.3.6.1.5.5.7.3.1"), [], [_authority]).FindValidationError()
        );
        Assert.Null(
            new PeerTls(
                Leaf(_authority, IPAddress.Loopback, "1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"),
                [],
                [_authority]
            ).FindValidationError()
        );
    }

    private static bool AreEqual(byte[] left, byte[] right) => left.AsSpan().SequenceEqual(right);

    /// <summary>Only one node can dial, so no second connection replaces the first.</summary>
    private static async Task ConnectAsync(TestNode dialer, TestNode listener)
    {
        listener.Network.UpdatePeers([new PeerAddress(dialer.Id, "")]);
        listener.Network.Start(listener.Handler);
        dialer.Start(listener);
        await dialer.UntilConnectedAsync(listener);
        await listener.UntilConnectedAsync(dialer);
    }

    /// <summary>Sends until the queue stays full, and returns the accepted messages.</summary>
    private static async Task<List<byte[]>> FillAsync(TestNode from, TestNode to, int messageBytes)
    {
        List<byte[]> sent = [];
        while (sent.Count * messageBytes < 100_000_000)
        {
            byte[] payload = RandomNumberGenerator.GetBytes(messageBytes);
            if (!from.Send(to, payload))
            {
                await Task.Delay(50);
                if (!from.Send(to, payload))
                    return sent;
            }

            sent.Add(payload);
        }

        throw new InvalidOperationException("The sender accepts more than its queue and the kernel can hold.");
    }

    private static async Task<List<byte[]>> ReceiveAsync(TestNode node, int count)
    {
        await node.Handler.UntilAsync(events =>
            events.Count(item => item.What == "received") >= count || events.Exists(item => item.What == "disconnected")
        );
        return [.. node.Handler.Events.Where(item => item.What == "received").Select(item => item.Payload)];
    }

    private static TestNode Node(int id, PeerTls? tls) =>
        new(id, options: options => options with { Tls = tls is null ? null : () => tls });

    private PeerTls Of(X509Certificate2 authority, IPAddress? host = null) =>
        new(Leaf(authority, host ?? IPAddress.Loopback), [], [authority]);

    private X509Certificate2 Authority()
    {
        var request = new CertificateRequest("CN=authority " + Guid.NewGuid(), _key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    private X509Certificate2 Leaf(X509Certificate2 authority, IPAddress host, params string[] purposes)
    {
        var request = new CertificateRequest("CN=node", _key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(host);
        request.CertificateExtensions.Add(names.Build());
        if (purposes.Length > 0)
            request.CertificateExtensions.Add(
                new X509EnhancedKeyUsageExtension([.. purposes.Select(purpose => new Oid(purpose))], false)
            );
        using X509Certificate2 signed = request.Create(
            authority,
            DateTimeOffset.UtcNow.AddHours(-1),
            DateTimeOffset.UtcNow.AddHours(1),
            RandomNumberGenerator.GetBytes(8)
        );
        using X509Certificate2 withKey = signed.CopyWithPrivateKey(_key);
        return X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), null);
    }
}
