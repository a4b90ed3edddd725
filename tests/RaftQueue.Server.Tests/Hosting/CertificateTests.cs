using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Hosting;

/// <summary>Checks that an HTTPS node without a usable certificate fails to start and reports the cause in one line.</summary>
public sealed class CertificateTests : IDisposable
{
    private const string Default = "Kestrel:Certificates:Default";

    private readonly string _directory = Directory.CreateTempSubdirectory("raftqueue-certificates-").FullName;

    public CertificateTests()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var other = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=node1", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow,
            DateTimeOffset.UtcNow.AddDays(1)
        );
        File.WriteAllText(FileOf("node.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(FileOf("other.key"), other.ExportPkcs8PrivateKeyPem());
        File.WriteAllBytes(FileOf("node.pfx"), certificate.Export(X509ContentType.Pfx, "right"));
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData($"{Default}:Path is missing")]
    [InlineData("none.pem", $"{Default}:Path=none.pem")]
    [InlineData($"{Default}:KeyPath is missing", $"{Default}:Path=node.pem")]
    [InlineData("none.key", $"{Default}:Path=node.pem", $"{Default}:KeyPath=none.key")]
    [InlineData("other.key", $"{Default}:Path=node.pem", $"{Default}:KeyPath=other.key")]
    [InlineData("password", $"{Default}:Path=node.pfx", $"{Default}:Password=wr0ng")]
    [InlineData("other.key", $"{Default}:Path=other.key", $"{Default}:KeyPath=other.key")]
    [InlineData("are AllowInvalid, KeyPath", $"{Default}:Path=node.pem", $"{Default}:KeyFile=other.key")]
    [InlineData("Kestrel:Endpoints is not a setting", "Kestrel:Endpoints:More:Url=http://127.0.0.1:0")]
    [InlineData("Kestrel:Password is not a setting", "Kestrel:Password=wr0ng")]
    public async Task ACertificateErrorIsReportedInOneLine(string expected, params string[] settings)
    {
        var node = new TestNode(
            new(settings.Select(setting => setting.Split('=')).Select(parts => KeyValuePair.Create(parts[0], Value(parts[1]))))
            {
                ["RaftQueue:Http"] = "https://127.0.0.1:0",
            }
        );
        Exception? exception = await Record.ExceptionAsync(node.InitializeAsync);
        await node.DisposeAsync();
        string message = Assert.IsType<SettingsException>(exception).Message;
        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
        Assert.DoesNotContain("wr0ng", message, StringComparison.Ordinal);
    }

    private string? Value(string text) =>
        text.Contains(".p", StringComparison.Ordinal) || text.EndsWith(".key", StringComparison.Ordinal) ? FileOf(text) : text;

    private string FileOf(string name) => Path.Combine(_directory, name);
}
