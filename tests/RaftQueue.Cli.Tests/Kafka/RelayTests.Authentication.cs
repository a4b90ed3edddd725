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
        using Relay forwarder = await StartAsync(broker, scratch, settings, "--forward", name, option);
        Assert.Equal(1, await forwarder.ExitAsync());
        await forwarder.WaitForOutputAsync(error);
        Assert.Equal([JobState.Ready, JobState.Blocked], await StatesAsync(jobs));
    }

    [Fact]
    public async Task TheExportFailsIfAuthenticationFails()
    {
        await using var broker = new BrokerListener(RejectPasswordAsync);
        using var scratch = new Scratch();
        using Relay relay = await StartAsync(broker, scratch, Sasl);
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
        using Relay forwarder = await StartAsync(broker, scratch, Sasl + "message.timeout.ms=1000", "--forward", "disconnected");
        await forwarder.WaitForOutputAsync("Kafka is not responding");
        Assert.Equal(0, await forwarder.StopAsync(Run.SigTerm));
    }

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
        using X509Certificate2 certificate = new CertificateRequest("CN=broker", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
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

    private async Task<Relay> StartAsync(BrokerListener broker, Scratch scratch, string settings, params string[] arguments)
    {
        string file = scratch.Path("settings");
        await File.WriteAllTextAsync(file, settings);
        return new Relay(cluster, [$"kafka://127.0.0.1:{broker.Port}/secured", "--kafka-settings", file, .. arguments]);
    }
}
