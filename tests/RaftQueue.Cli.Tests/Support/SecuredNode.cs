using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftQueue.Client;

namespace RaftQueue.Cli.Tests;

/// <summary>A single node that requires a token and serves HTTPS with a certificate from a private authority.</summary>
public sealed class SecuredNode : IAsyncLifetime
{
    public const string Token = "0123456789abcdef";
    private const string Password = "secret";

    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(2);
    private Process? _node;

    /// <summary>Whether the certificate is in a PFX file instead of two PEM files.</summary>
    public bool HasPfx { get; init; }

    public Uri Address => new($"https://127.0.0.1:{_port}/");

    /// <summary>The path of the authority's PEM file.</summary>
    public string Authority => _scratch.Path("ca.pem");

    public async Task InitializeAsync()
    {
        WriteCertificates();
        string config = UsageTests.Config(_scratch, "locked", _port, settings =>
        {
            settings["Http"] = $"{Address}";
            settings["Members"]![0]!["Http"] = $"{Address}";
        });
        var environment = new Dictionary<string, string>
        {
            ["RaftQueue__AdminToken"] = Token,
            ["Kestrel__Certificates__Default__Path"] = _scratch.Path(HasPfx ? "node.pfx" : "node.pem"),
            [$"Kestrel__Certificates__Default__{(HasPfx ? "Password" : "KeyPath")}"] = HasPfx
                ? Password
                : _scratch.Path("node.key"),
        };
        _node = Run.Start(environment, "serve", "--config", config);
        _ = _node.StandardOutput.ReadToEndAsync();
        Task<string> error = _node.StandardError.ReadToEndAsync();
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPemFile(Authority);
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = trust } })
        {
            BaseAddress = Address,
        };
        await Run.UntilAsync("the node is ready", async () =>
        {
            if (_node.HasExited)
                Assert.Fail(await error);
            try
            {
                return (await http.GetReplyAsync("/healthz/ready")).Status == 200;
            }
            catch (HttpRequestException notListening) when (notListening.HttpRequestError == HttpRequestError.ConnectionError)
            {
                return false;
            }
        });
    }

    public async Task DisposeAsync()
    {
        if (_node is { HasExited: false })
        {
            Run.Signal(_node.Id, Run.SigTerm);
            await Run.ExitAsync(_node);
        }

        _node?.Dispose();
        _scratch.Dispose();
    }

    internal RaftQueueClientOptions Options(string token)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(Authority);
        return new RaftQueueClientOptions
        {
            Servers = [Address],
            Token = token,
            CertificateAuthorities = authorities,
            MaxRetryDuration = Run.DefaultTimeout,
        };
    }

    internal Task<Run.Result> CommandAsync(string? token, params string[] arguments)
    {
        var environment = new Dictionary<string, string> { ["RAFTQUEUE_SERVER"] = $"{Address}", ["RAFTQUEUE_CA"] = Authority };
        if (token is not null)
            environment["RAFTQUEUE_TOKEN"] = token;
        return Run.ToEndAsync(environment, input: null, arguments);
    }

    private void WriteCertificates()
    {
        using var authorityKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=An authority of our own", authorityKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: false, 0, critical: true)
        );
        DateTimeOffset yesterday = DateTimeOffset.UtcNow.AddDays(-1);
        using X509Certificate2 authority = request.CreateSelfSigned(yesterday, yesterday.AddDays(30));
        File.WriteAllText(Authority, authority.ExportCertificatePem());

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        request = new CertificateRequest("CN=node1", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate = request.Create(authority, yesterday, yesterday.AddDays(29), [1]);
        using X509Certificate2 withKey = certificate.CopyWithPrivateKey(key);
        File.WriteAllText(_scratch.Path("node.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(_scratch.Path("node.key"), key.ExportPkcs8PrivateKeyPem());
        File.WriteAllBytes(_scratch.Path("node.pfx"), withKey.Export(X509ContentType.Pfx, Password));
    }
}
