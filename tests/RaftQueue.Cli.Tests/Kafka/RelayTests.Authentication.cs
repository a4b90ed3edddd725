using System.Diagnostics;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Confluent.Kafka;
using RaftQueue.Client;
using static RaftQueue.Kafka.Tests.BrokerListener;
using Request = RaftQueue.Kafka.Tests.MockKafka.Request;

namespace RaftQueue.Kafka.Tests;

// The mock brokers have neither SASL nor TLS, so these tests use brokers that implement only the handshakes.
public sealed partial class RelayTests
{
    private const string Sasl = "security.protocol=sasl_plaintext\nsasl.mechanism=PLAIN\nsasl.username=ada\nsasl.password=x\n";

    [Theory]
    [InlineData("password", "Invalid password", "--drain")]
    [InlineData("certificate", "certificate verify failed", "--drain=false")]
    public async Task TheForwarderReleasesItsJobsAndFailsIfAuthenticationFails(string name, string error, string option)
    {
        await using var broker = new BrokerListener(name == "password" ? RejectPasswordAsync : ShowUntrustedCertificateAsync);
        string[] jobs = await EnqueueWithOneAttemptAsync(name, "ada", "ada");
        using var scratch = new Scratch();
        string settings = name == "password" ? Sasl : "security.protocol=ssl";
        using Relay forwarder = await StartAsync(broker.Port, scratch, settings, "--forward", name, option);
        Assert.Equal(1, await forwarder.ExitAsync());
        await forwarder.WaitForOutputAsync(error);
        Assert.Equal([JobState.Ready, JobState.Blocked], await StatesAsync(jobs));
    }

    [Fact]
    public async Task TheExportFailsIfAuthenticationFails()
    {
        await using var broker = new BrokerListener(RejectPasswordAsync);
        using var scratch = new Scratch();
        using Relay relay = await StartAsync(broker.Port, scratch, Sasl);
        Assert.Equal(1, await relay.ExitAsync());
        await relay.WaitForOutputAsync("Invalid password");
    }

    [Fact]
    public async Task ABrokerThatDisconnectsDuringAuthenticationIsOnlyAnOutage()
    {
        await using var broker = new BrokerListener(
            async (client, cancellationToken) =>
            {
                await RespondToHandshakeAsync(client, cancellationToken);
                Assert.Equal(Request.SaslHandshake, KindOf(await ReadFrameAsync(client, cancellationToken)));
            }
        );
        await EnqueueWithOneAttemptAsync("disconnected", "ada");
        using var scratch = new Scratch();
        using Relay forwarder = await StartAsync(
            broker.Port,
            scratch,
            Sasl + "message.timeout.ms=1000",
            "--forward",
            "disconnected"
        );
        await forwarder.WaitForOutputAsync("Kafka is not responding");
        Assert.Equal(0, await forwarder.StopAsync(Run.SigTerm));
    }

    /// <summary>With TLS 1.3, the rejection arrives after the client has finished its handshake.</summary>
    [Theory]
    [InlineData("-tls1_2")]
    [InlineData("-tls1_3")]
    public async Task TheForwarderFailsIfItsCertificateIsRejected(string protocol)
    {
        using var scratch = new Scratch();
        (string key, string certificate, int port) = (scratch.Path("key"), scratch.Path("certificate"), Scratch.FreePorts(1));
        using (var rsa = RSA.Create())
        {
            await File.WriteAllTextAsync(key, rsa.ExportPkcs8PrivateKeyPem());
            using X509Certificate2 own = SelfSigned(new("CN=ada", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1));
            await File.WriteAllTextAsync(certificate, own.ExportCertificatePem());
        }

        // SslStream sends no alert when it rejects a certificate, unlike a broker.
        string[] server = ["s_server", "-accept", $"127.0.0.1:{port}", "-key", key, "-cert", certificate, protocol];
        using var broker = Process.Start("openssl", [.. server, "-quiet", "-Verify", "1", "-verify_return_error"]);
        try
        {
            string[] jobs = await EnqueueWithOneAttemptAsync($"client{protocol}", "ada");
            string settings =
                "security.protocol=ssl\nenable.ssl.certificate.verification=false\nssl.endpoint.identification.algorithm=none\n"
                + $"ssl.key.location={key}\nssl.certificate.location={certificate}";
            using Relay forwarder = await StartAsync(port, scratch, settings, "--forward", $"client{protocol}");
            await forwarder.WaitForOutputAsync("alert unknown ca");
            Assert.Equal(1, await forwarder.ExitAsync());
            Assert.Equal([JobState.Ready], await StatesAsync(jobs));
        }
        finally
        {
            broker.Kill();
        }
    }

    private static X509Certificate2 SelfSigned(CertificateRequest request) =>
        request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));

    private static async Task RejectPasswordAsync(Stream client, CancellationToken cancellationToken)
    {
        while (true)
            await RespondToHandshakeAsync(client, cancellationToken);
    }

    private static async Task RespondToHandshakeAsync(Stream client, CancellationToken cancellationToken)
    {
        byte[] request = await ReadFrameAsync(client, cancellationToken);
        byte[] body = KindOf(request) switch
        {
            // No error, a compact array of two elements, no throttling and no tags.
            Request.ApiVersions =>
            [
                0,
                0,
                3,
                .. UpTo(1, Request.SaslHandshake),
                .. UpTo(0, Request.SaslAuthenticate),
                .. Int32(0),
                0,
            ],
            Request.SaslHandshake => [0, 0, .. Int32(1), .. Text("PLAIN"u8)],
            Request.SaslAuthenticate =>
            [
                .. Int16((int)ErrorCode.SaslAuthenticationFailed),
                .. Text("Invalid password"u8),
                .. Int32(0),
            ],
            var other => throw new InvalidOperationException($"The client sent {other} before it was authenticated."),
        };
        await WriteFrameAsync(client, ResponseTo(request, body), cancellationToken);

        static byte[] UpTo(int version, Request kind) => [.. Int16((int)kind), .. Int16(0), .. Int16(version), 0];

        static byte[] Text(ReadOnlySpan<byte> text) => [.. Int16(text.Length), .. text];
    }

    private static async Task ShowUntrustedCertificateAsync(Stream client, CancellationToken cancellationToken)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = SelfSigned(new("CN=broker", key, HashAlgorithmName.SHA256));
        await using var tls = new SslStream(client);
        try
        {
            await tls.AuthenticateAsServerAsync(new() { ServerCertificate = certificate }, cancellationToken);
        }
        catch (AuthenticationException)
        {
            // The client has rejected the certificate.
        }
    }

    private async Task<Relay> StartAsync(int port, Scratch scratch, string settings, params string[] arguments)
    {
        string file = scratch.Path("settings");
        await File.WriteAllTextAsync(file, settings);
        return new Relay(cluster, [$"kafka://127.0.0.1:{port}/secured", "--kafka-settings", file, .. arguments]);
    }
}
