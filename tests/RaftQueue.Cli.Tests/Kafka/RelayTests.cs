using System.Text.Json;
using Confluent.Kafka;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;

namespace RaftQueue.Kafka.Tests;

/// <summary>Tests relaying jobs from three real nodes to mock Kafka brokers.</summary>
[Trait("Category", "Long")]
public sealed partial class RelayTests(TokenCluster cluster) : IClassFixture<TokenCluster>, IDisposable
{
    private readonly MockKafka _kafka = new();
    private readonly RaftQueueClient _client = new(
        new RaftQueueClientOptions
        {
            Servers = [cluster.Http(1), cluster.Http(2), cluster.Http(3)],
            Token = cluster.Token,
            MaxRetryDuration = Run.DefaultTimeout,
        }
    );

    public void Dispose()
    {
        _client.Dispose();
        _kafka.Dispose();
    }

    [Fact]
    public async Task JobsArriveUnderTheirKeysWithoutTheirPayloads()
    {
        CreatedToken token = await _client.Administration.CreateTokenAsync(new NewToken("ends", [TokenRole.Read], ["ends"]));
        using Relay relay = Start("ends", "--queue", "ends", "--token", token.Secret);
        await relay.WaitForOutputAsync("no earlier position");
        string[] jobs = await FinishAsync("ends", 2, job => job == 1);
        await FinishAsync("others", 1);
        await FinishAsync("ends", 1);
        IReadOnlyList<Message<string, string>> records = await _kafka.ReadAsync("ends", records =>
            records.DistinctBy(record => record.Key).Count() >= 3
        );
        Assert.All(records, record => Assert.StartsWith("ends/", record.Key, StringComparison.Ordinal));
        // Use the first record, because the relay may deliver a job twice.
        Message<string, string> dead = records.First(record => record.Key == $"ends/{jobs[1]}");
        JsonElement value = JsonElement.Parse(dead.Value);
        Assert.Equal(
            (jobs[1], "dead", "no such address"),
            (value.GetProperty("id").GetString(), value.GetProperty("state").GetString(), value.GetProperty("error").GetString())
        );
        Assert.False(value.TryGetProperty("payload", out _));
        Assert.Equal((jobs[1], "dead"), (MockKafka.Header(dead, "job"), MockKafka.Header(dead, "state")));
        Assert.Equal(value.GetProperty("version").GetRawText(), MockKafka.Header(dead, "version"));
        Assert.Equal(0, await relay.StopAsync(Run.SigTerm));
    }

    /// <summary>The cluster omits what a token may not see, so the relay would skip it and save a later position.</summary>
    [Theory]
    [InlineData("--queue=payroll", "may not read the queue payroll")]
    [InlineData("--payload", "created with --payloads")]
    public async Task TheRelayDoesNotStartIfItsTokenHidesWhatItMustPublish(string option, string error)
    {
        CreatedToken token = await _client.Administration.CreateTokenAsync(
            new NewToken("limited", [TokenRole.Read], ["limited-*"])
        );
        using Relay relay = Start("limited", option, "--token", token.Secret);
        await relay.WaitForOutputAsync(error);
        Assert.Equal(0, relay.Count("no earlier position"));
    }

    [Fact]
    public async Task NoJobIsLostWhenTheRelayIsKilled()
    {
        Task<string[]> finishing;
        using (Relay relay = Start("killed", "--queue", "killed"))
        {
            await relay.WaitForOutputAsync("no earlier position");
            finishing = FinishAsync("killed", 1000);
            await _kafka.ReadAsync("killed", records => records.Count > 0);
            await relay.StopAsync(Run.SigKill);
        }

        string[] finished = await finishing;
        using Relay next = Start("killed", "--queue", "killed");
        // On a fast machine, the first relay may have sent every job, so the records do not show that this one has started.
        await next.WaitForOutputAsync("resuming after");
        await _kafka.ReadAsync("killed", records =>
            finished.All(records.Select(record => record.Key["killed/".Length..]).ToHashSet().Contains)
        );
        Assert.Equal((1, 0), (next.Count("resuming after"), next.Count("missed")));
    }

    [Fact]
    public async Task TheRelayRestartsWithoutAccessToAnyConsumerGroup()
    {
        _kafka.Reject(MockKafka.Request.FindCoordinator, ErrorCode.GroupAuthorizationFailed, 1000);
        using (Relay first = Start("no-group", "--queue", "no-group"))
            await first.WaitForOutputAsync("no earlier position");
        using Relay next = Start("no-group", "--queue", "no-group");
        await next.WaitForOutputAsync("resuming after");
    }

    [Fact]
    public async Task TheFirstStartFailsIfThePositionCouldNotBeReadAfterARestart()
    {
        _kafka.Reject(MockKafka.Request.Fetch, ErrorCode.TopicAuthorizationFailed, 1000);
        using Relay relay = Start("write-only", "--queue", "write-only");
        await relay.WaitForOutputAsync("position");
        Assert.Equal((1, 0), (relay.Count("cannot read the topic write-only-position"), relay.Count("no earlier position")));
        Assert.Equal(1, await relay.ExitAsync());
    }

    [Fact]
    public async Task AfterAGapJobsAreRecoveredFromTheListing()
    {
        using (Relay relay = Start("gap", "--queue", "gap"))
        {
            await relay.WaitForOutputAsync("no earlier position");
            await FinishAsync("gap", 1);
            await _kafka.ReadAsync("gap", records => records.Count > 0);
            await relay.StopAsync(Run.SigTerm);
        }

        string[] missed = await FinishAsync("gap", 10);
        // After a restart, the nodes have only the events that follow this checkpoint.
        await _client.Administration.CheckpointClusterAsync();
        await cluster.StopAsync();
        await cluster.StartAsync();
        using Relay next = Start("gap", "--queue", "gap", "--payload");
        await next.WaitForOutputAsync("Sent all 11 finished jobs that the cluster retains, 10 of them from that period");
        IReadOnlyList<Message<string, string>> records = await _kafka.ReadAsync("gap", records => records.Count >= 12);
        Assert.Empty(missed.Except(records.Select(record => record.Key["gap/".Length..])));
        Assert.Equal("""{"n":1.0}""", JsonElement.Parse(records[^1].Value).GetProperty("payload").GetRawText());
        using Relay first = Start("gap-from-the-beginning", "--queue", "gap");
        await first.WaitForOutputAsync("11 jobs that finished before");
    }

    [Fact]
    public async Task TheRelayWaitsForAnUnavailableCluster()
    {
        using Relay relay = Start("away");
        await relay.WaitForOutputAsync("no earlier position");
        await cluster.StopAsync();
        await relay.WaitForOutputAsync("The cluster is not responding");
        await cluster.StartAsync();
        await relay.WaitForOutputAsync("The cluster is responding again");
        string[] jobs = await FinishAsync("away", 1);
        await _kafka.ReadAsync("away", records => records.Any(record => record.Key == $"away/{jobs[0]}"));
        Assert.Equal(1, relay.Count("The cluster is not responding"));
    }

    [Fact]
    public async Task AnOversizedJobIsSentWithoutItsContent()
    {
        using var scratch = new Scratch();
        await File.WriteAllTextAsync(scratch.Path("settings"), "# smaller than an error\nmessage.max.bytes = 3000\n");
        using Relay relay = Start("large", "--queue", "large", "--kafka-settings", scratch.Path("settings"));
        string[] jobs = await FinishAsync("large", 2, job => job == 1, error: new string('x', 4000));
        IReadOnlyList<Message<string, string>> records = await _kafka.ReadAsync("large", records =>
            records.DistinctBy(record => record.Key).Count() >= 2
        );
        Assert.Equal(
            ["finishedAt", "id", "queue", "state", "version"],
            JsonElement
                .Parse(records.First(record => record.Key == $"large/{jobs[1]}").Value)
                .EnumerateObject()
                .Select(member => member.Name)
                .Order()
        );
        await relay.WaitForOutputAsync($"job {jobs[1]} of queue large is too large");
    }

    private Relay Start(string topic, params string[] arguments) =>
        new(cluster, [$"kafka://{_kafka.Brokers}/{topic}", .. arguments]);

    /// <summary>Enqueues jobs, acks or fails each of them, and returns their ids.</summary>
    private async Task<string[]> FinishAsync(
        string queue,
        int count,
        Func<int, bool>? dies = null,
        string error = "no such address"
    )
    {
        IReadOnlyList<EnqueuedJob> jobs = await _client.EnqueueBatchAsync(
            queue,
            [.. Enumerable.Range(0, count).Select(_ => new NewJob { Payload = JsonText.Parse("""{"n":1.0}""") })]
        );
        for (int done = 0; done < count; )
        {
            IReadOnlyList<JobInfo> leased = await _client.Leases.LeaseAsync(
                new LeaseRequest([queue]) { MaxJobs = 50, Wait = TimeSpan.FromSeconds(5) }
            );
            ILookup<bool, string> tokens = leased
                .Select((job, i) => (job.Lease!.Token, IsDead: dies?.Invoke(done + i) == true))
                .ToLookup(job => job.IsDead, job => job.Token!);
            LeaseResult[] results =
            [
                .. await _client.Leases.AckAsync([.. tokens[false].Select(token => new Ack(token))]),
                .. await _client.Leases.NackAsync([.. tokens[true].Select(token => new Nack(token, error) { Dead = true })]),
            ];
            Assert.All(results, result => Assert.Equal(LeaseStatus.Ok, result.Status));
            done += leased.Count;
        }

        return [.. jobs.Select(job => job.Id)];
    }
}
