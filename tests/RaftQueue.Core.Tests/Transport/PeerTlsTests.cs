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
