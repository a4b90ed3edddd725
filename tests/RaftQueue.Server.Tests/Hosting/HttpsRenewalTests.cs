using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Hosting;

/// <summary>Tests changes to the HTTPS certificate files while the node is running.</summary>
public sealed class HttpsRenewalTests : IDisposable
{
    private const string Default = "Kestrel:Certificates:Default";

    private readonly Scratch _scratch = new();

    public void Dispose() => _scratch.Dispose();

    /// <summary>Kubernetes links each file through a directory link, which it replaces to update all files at once.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task ACertificateSwappedBySymbolicLinkIsServedOnBothPorts()
    {
        using X509Certificate2 first = WriteCertificate("first", days: 90);
        using X509Certificate2 second = WriteCertificate("second", days: 180);
        Directory.CreateSymbolicLink(_scratch.Path("..data"), "first");
        File.CreateSymbolicLink(_scratch.Path("tls.crt"), "..data/tls.crt");
        File.CreateSymbolicLink(_scratch.Path("tls.key"), "..data/tls.key");
        IConfiguration configuration = Configuration("tls.crt", "tls.key");
        ServerOptions options = SettingsReader.Read(configuration) with
        {
            CertificateCheckInterval = TimeSpan.FromMilliseconds(20),
        };
        await using RaftQueueHost host = await RaftQueueHost.StartAsync(options, configuration);
        Assert.Equal(first.Thumbprint, await PresentedAsync(host.Address.Authority));
        Assert.Equal(first.Thumbprint, await PresentedAsync(host.FaktoryAddress!));
        using var http = new HttpClient(
            new SocketsHttpHandler
            {
                SslOptions = { RemoteCertificateValidationCallback = (_, seen, _, _) => first.Equals(seen) },
            }
        )
        {
            BaseAddress = host.Address,
        };
        await http.GetContainingAsync("/metrics", Gauge(first));

        Directory.Delete(_scratch.Path("..data"));
        Directory.CreateSymbolicLink(_scratch.Path("..data"), "second");

        // This client accepts only the first certificate, so the request also shows that open connections are unaffected.
        await http.GetContainingAsync("/metrics", Gauge(second));
        Assert.Equal(second.Thumbprint, await PresentedAsync(host.Address.Authority));
        Assert.Equal(second.Thumbprint, await PresentedAsync(host.FaktoryAddress!));

        static string Gauge(X509Certificate2 certificate) =>
            "\nraftqueue_https_certificate_expires_timestamp_seconds{} "
            + $"{new DateTimeOffset(certificate.NotAfter).ToUnixTimeSeconds()}\n";
    }

    [Fact]
    public void TheOldCertificateStaysInUseUntilBothFilesMatch()
    {
        using X509Certificate2 first = WriteCertificate("live", days: 90);
        using X509Certificate2 second = WriteCertificate("new", days: 180);
        var certificate = new HttpsCertificate(Configuration("live/tls.crt", "live/tls.key"));
        using var log = new RecordedLog();
        var watcher = new CertificateWatcher("HTTPS", certificate, log);

        File.Move(_scratch.Path("new/tls.crt"), _scratch.Path("live/tls.crt"), overwrite: true);
        Check(first, "the previous certificate remains in use");
        File.Delete(_scratch.Path("live/tls.key"));
        Check(first, "the previous certificate remains in use");
        File.Move(_scratch.Path("new/tls.key"), _scratch.Path("live/tls.key"));
        Check(second, "Reloaded the HTTPS certificate");
        Check(second, "The HTTPS certificate expires", daysLater: 170);

        void Check(X509Certificate2 inUse, string message, int daysLater = 0)
        {
            log.Lines.Clear();
            watcher.Check(DateTimeOffset.UtcNow.AddDays(daysLater));
            watcher.Check(DateTimeOffset.UtcNow.AddDays(daysLater));
            Assert.Equal(new DateTimeOffset(inUse.NotAfter), certificate.ExpiresAt);
            Assert.Contains(message, Assert.Single(log.Lines), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("live/tls.pfx", null)]
    [InlineData("live/tls.crt", "live/encrypted.key")]
    public void ACertificateWithAPasswordIsRenewed(string path, string? keyPath)
    {
        WriteCertificate("live", days: 90).Dispose();
        var certificate = new HttpsCertificate(Configuration(path, keyPath, "right"));
        using X509Certificate2 second = WriteCertificate("live", days: 180);
        Assert.True(certificate.TryRenew());
        Assert.Equal(new DateTimeOffset(second.NotAfter), certificate.ExpiresAt);
    }

    [Fact]
    public void ACertificateThatIsOnlyForClientsIsRejected()
    {
        WriteCertificate("live", days: 90, usage: "1.3.6.1.5.5.7.3.2").Dispose();
        IConfiguration configuration = Configuration("live/tls.crt", "live/tls.key");
        string message = Assert.Throws<SettingsException>(() => new HttpsCertificate(configuration)).Message;
        Assert.Contains("serverAuth", message, StringComparison.Ordinal);
    }

    /// <summary>Returns the thumbprint of the certificate that a new connection receives.</summary>
    private static async Task<string?> PresentedAsync(string address)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(System.Net.IPEndPoint.Parse(address));
        await using var tls = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, (_, seen, _, _) => seen is not null);
        await tls.AuthenticateAsClientAsync("node1");
        return tls.RemoteCertificate!.GetCertHashString();
    }

    private IConfiguration Configuration(string path, string? keyPath, string? password = null) =>
        new ConfigurationBuilder()
            .AddInMemoryCollection(
                new Dictionary<string, string?>(SettingsTests.ValidSettings())
                {
                    ["RaftQueue:DataDirectory"] = _scratch.Path("data"),
                    ["RaftQueue:Http"] = "https://127.0.0.1:0",
                    ["RaftQueue:Faktory"] = "127.0.0.1:0",
                    ["RaftQueue:Peer"] = "127.0.0.1:0",
                    ["Logging:LogLevel:Default"] = "Critical",
                    [$"{Default}:Path"] = _scratch.Path(path),
                    [$"{Default}:KeyPath"] = keyPath is null ? null : _scratch.Path(keyPath),
                    [$"{Default}:Password"] = password,
                }
            )
            .Build();

    private X509Certificate2 WriteCertificate(string directory, int days, string usage = "1.3.6.1.5.5.7.3.1")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=node1", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        X509Certificate2 certificate = request.CreateSelfSigned(
            DateTimeOffset.UtcNow.AddHours(-1),
            DateTimeOffset.UtcNow.AddDays(days)
        );
        var encryption = new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, iterationCount: 1);
        string path = Directory.CreateDirectory(_scratch.Path(directory)).FullName;
        File.WriteAllText($"{path}/tls.crt", certificate.ExportCertificatePem());
        File.WriteAllText($"{path}/tls.key", key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText($"{path}/encrypted.key", key.ExportEncryptedPkcs8PrivateKeyPem("right", encryption));
        File.WriteAllBytes($"{path}/tls.pfx", certificate.Export(X509ContentType.Pfx, "right"));
        return certificate;
    }
}
