using System.Net;
using Confluent.Kafka;
using RaftQueue.Client;

namespace RaftQueue.Kafka.Tests;

public sealed partial class RelayTests
{
    private const string TokenFailure = "Failed to acquire SASL OAUTHBEARER token";

    /// <summary>librdkafka would retry a status such as 503 for almost a minute before it reports the same failure.</summary>
    [Theory]
    [InlineData(HttpStatusCode.NotFound)]
    [InlineData(HttpStatusCode.Unauthorized)]
    public async Task TheForwarderOutlastsAFailedTokenRefresh(HttpStatusCode status)
    {
        await using var tokens = new TokenEndpoint();
        await using var brokers = new SaslBrokers(_kafka);
        using var scratch = new Scratch();
        string queue = $"refresh-{status}";
        using Relay forwarder = await StartAsync(brokers.Port, scratch, tokens.Settings, "--forward", queue);
        await Eventually.TrueAsync(() => tokens.Issued > 0);

        tokens.RespondWith(status);
        await forwarder.WaitForOutputAsync(TokenFailure);
        int issued = tokens.Issued;
        tokens.RespondWith(HttpStatusCode.OK);
        Assert.Equal(await EnqueueWithOneAttemptAsync(queue, "ada"), await ForwardedAsync("secured", 1));
        await Eventually.TrueAsync(() => tokens.Issued > issued);
        Assert.Equal(0, await forwarder.StopAsync(Run.SigTerm));
    }

    [Fact]
    public async Task TheExportOutlastsAFailedTokenRefresh()
    {
        await using var tokens = new TokenEndpoint();
        await using var brokers = new SaslBrokers(_kafka);
        using var scratch = new Scratch();
        using Relay relay = await StartAsync(brokers.Port, scratch, tokens.Settings, "--queue", "refreshed");
        await relay.WaitForOutputAsync("no earlier position");

        tokens.RespondWith(HttpStatusCode.NotFound);
        await Eventually.TrueAsync(() => tokens.Failures > 0);
        await FinishAsync("refreshed", 1);
        await relay.WaitForOutputAsync(TokenFailure);
        await FinishAsync("refreshed", 1);
        await _kafka.ReadAsync("secured", records => records.DistinctBy(record => record.Key).Count() == 2);
        Assert.Equal(0, await relay.StopAsync(Run.SigTerm));
    }

    [Fact]
    public async Task TheForwarderOutlastsATokenThatExpiresWhileItsEndpointIsUnavailable()
    {
        await using var tokens = new TokenEndpoint();
        await using var brokers = new SaslBrokers(_kafka);
        using var scratch = new Scratch();
        string settings = tokens.Settings + "message.timeout.ms=1000";
        using Relay forwarder = await StartAsync(brokers.Port, scratch, settings, "--forward", "expired");
        await Eventually.TrueAsync(() => tokens.Issued > 0);

        tokens.RespondWith(HttpStatusCode.NotFound);
        await forwarder.WaitForOutputAsync(TokenFailure);
        brokers.Rejects = true;
        string[] jobs = await EnqueueWithOneAttemptAsync("expired", "ada");
        await forwarder.WaitForOutputAsync("invalid_token");
        tokens.RespondWith(HttpStatusCode.OK);
        brokers.Rejects = false;
        Assert.Equal(jobs, (await ForwardedAsync("secured", 1)).Distinct(StringComparer.Ordinal));
        Assert.Equal(0, await forwarder.StopAsync(Run.SigTerm));
    }

    [Fact]
    public async Task TheForwarderReleasesItsJobsAndFailsIfItsClientSecretIsWrong()
    {
        await using var tokens = new TokenEndpoint();
        await using var brokers = new SaslBrokers(_kafka);
        using var scratch = new Scratch();
        tokens.RespondWith(HttpStatusCode.Unauthorized);
        string[] jobs = await EnqueueWithOneAttemptAsync("secret", "ada");
        using Relay forwarder = await StartAsync(brokers.Port, scratch, tokens.Settings, "--forward", "secret");
        Assert.Equal(1, await forwarder.ExitAsync());
        await forwarder.WaitForOutputAsync("Unauthorized");
        Assert.Equal([JobState.Ready], await StatesAsync(jobs));
    }

    [Fact]
    public async Task TheForwarderLogsEachNewCauseOfAnOutage()
    {
        using var scratch = new Scratch();
        int port = Scratch.FreePorts(1);
        await EnqueueWithOneAttemptAsync("causes", "ada");
        using Relay forwarder = await StartAsync(port, scratch, "message.timeout.ms=1000", "--forward", "causes");
        await forwarder.WaitForOutputAsync("Connection refused");
        await using var webServer = new BrokerListener(
            async (client, cancellationToken) =>
            {
                await BrokerListener.ReadFrameAsync(client, cancellationToken);
                await client.WriteAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray(), cancellationToken);
            },
            port
        );
        await forwarder.WaitForOutputAsync("Invalid response size");
        Assert.Equal(1, forwarder.Count("Connection refused"));
    }

    /// <summary>Brokers return these errors while a partition changes its leader.</summary>
    [Theory]
    [InlineData(ErrorCode.OffsetNotAvailable)]
    [InlineData(ErrorCode.KafkaStorageError)]
    public async Task TheExportWaitsUntilItsPositionCanBeRead(ErrorCode error)
    {
        _kafka.CreateTopic("electing-position", 1);
        _kafka.Reject(MockKafka.Request.ListOffsets, error, 4);
        using Relay relay = Start("electing", "--queue", "electing");
        await relay.WaitForOutputAsync("no earlier position");
    }
}
