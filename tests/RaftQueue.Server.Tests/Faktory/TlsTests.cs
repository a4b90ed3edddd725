using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Faktory.Tests;

public sealed class TlsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("raftqueue-tls-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task FaktoryUsesTlsWhenHttpDoes()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=node1", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        string file = Path.Combine(_directory, "node.pem");
        await File.WriteAllTextAsync(file, certificate.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem());
        IConfiguration configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(
                new Dictionary<string, string?>
                {
                    ["RaftQueue:ClusterId"] = "test",
                    ["RaftQueue:NodeId"] = "1",
                    ["RaftQueue:DataDirectory"] = Path.Combine(_directory, "data"),
                    ["RaftQueue:Http"] = "https://127.0.0.1:0",
                    ["RaftQueue:Faktory"] = "127.0.0.1:0",
                    ["RaftQueue:Peer"] = "127.0.0.1:0",
                    ["RaftQueue:Members:0:Id"] = "1",
                    ["RaftQueue:Members:0:Peer"] = "127.0.0.1:0",
                    ["RaftQueue:Members:0:Http"] = "https://127.0.0.1:80",
                    ["Kestrel:Certificates:Default:Path"] = file,
                    ["Kestrel:Certificates:Default:KeyPath"] = file,
                    ["Logging:LogLevel:Default"] = "Error",
                }
            )
            .Build();
        await using RaftQueueHost host = await RaftQueueHost.StartAsync(SettingsReader.Read(configuration), configuration);
        using FaktoryClient client = await FaktoryClient.DialAsync(host.FaktoryAddress!, certificate);
        Assert.Equal("+OK", await client.RequestAsync("""HELLO {"v":2,"wid":"w1"}"""));
        await client.PushAsync("""{"jid":"safe-0001","jobtype":"t","args":[]}""");
        Assert.Equal("safe-0001", (await client.FetchSoonAsync())["jid"]!.GetValue<string>());
    }
}
