using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Hosting;

/// <summary>Tests changes to the <c>PeerTls</c> files while the node is running.</summary>
public sealed class PeerCertificateTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("raftqueue-certificates-").FullName;
    private readonly TestNode _node;

    public PeerCertificateTests()
    {
        WriteCertificate(days: 90);
        _node = new TestNode(
            new Dictionary<string, string?>
            {
                ["RaftQueue:PeerTls:Certificate"] = FileOf("node.crt"),
                ["RaftQueue:PeerTls:Key"] = FileOf("node.key"),
                ["RaftQueue:PeerTls:CertificateAuthority"] = FileOf("node.crt"),
            }
        );
    }

    public Task InitializeAsync() => _node.InitializeAsync();

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task ARenewedCertificateIsLoadedAndAnInvalidOneIsIgnored()
    {
        PeerCertificate certificate = _node.Host.Server.Options.PeerTls!;
        Assert.Equal(90, await DaysLeftAsync());
        Assert.False(certificate.TryRenew());
        WriteCertificate(days: 180);
        Assert.True(certificate.TryRenew());
        Assert.Equal(180, await DaysLeftAsync());
        await File.WriteAllTextAsync(FileOf("node.key"), "half a f");
        Assert.Contains(
            "RaftQueue:PeerTls:Key",
            Assert.Throws<SettingsException>(() => certificate.TryRenew()).Message,
            StringComparison.Ordinal
        );
        Assert.False(certificate.TryRenew()); // the error is reported only once
        Assert.Equal(180, await DaysLeftAsync());
        string metrics = (await _node.Http.GetReplyAsync("/metrics")).Text;
        Assert.Contains(
            $"\nraftqueue_peer_certificate_expires_timestamp_seconds{{}} {certificate.Tls.ExpiresAt.ToUnixTimeSeconds()}\n",
            metrics,
            StringComparison.Ordinal
        );
    }

    /// <summary>Returns the certificate's remaining validity in days, from the endpoint that the dashboard uses.</summary>
    private async Task<int> DaysLeftAsync()
    {
        DateTimeOffset end = (await _node.Http.GetReplyAsync("/v1/cluster")).Json[
            "peerCertificateExpiresAt"
        ]!.GetValue<DateTimeOffset>();
        return (int)Math.Round((end - DateTimeOffset.UtcNow).TotalDays);
    }

    private void WriteCertificate(int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=node1", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddHours(-1),
            DateTimeOffset.UtcNow.AddDays(days)
        );
        File.WriteAllText(FileOf("node.crt"), certificate.ExportCertificatePem());
        File.WriteAllText(FileOf("node.key"), key.ExportPkcs8PrivateKeyPem());
    }

    private string FileOf(string name) => Path.Combine(_directory, name);
}
