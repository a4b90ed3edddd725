using System.Text.Json.Nodes;
using RaftQueue.Client;

namespace RaftQueue.Outbox.Tests;

public sealed class JobOutboxTests
{
    [JobType("scan")]
    [JobOptions(Queue = "scans", Priority = 7, KeepSeconds = 60, KeepDeadSeconds = 90, UniqueUntil = UniqueUntil.Finished)]
    public sealed record Scan(int LibraryId);

    [Fact]
    public async Task AnOutboxRowHasTheSettingsAndAStableKey()
    {
        using var client = new RaftQueueClient(new RaftQueueClientOptions { Servers = [new Uri("http://cluster.test")] });
        JsonNode row = JsonNode.Parse(await new JobOutbox(client).ToTextAsync("scans", new Scan(1), new EnqueueOptions()))!;
        Assert.Equal(
            "7 60000 90000 11da1d59d55dce06e88024437aafe9b6",
            $"{row["priority"]} {row["keepMs"]} {row["keepDeadMs"]} {row["unique"]!["key"]}"
        );
    }

    [Fact]
    public async Task ASettingThatCannotApplyIsRejected()
    {
        using var client = new RaftQueueClient(new RaftQueueClientOptions { Servers = [new Uri("http://cluster.test")] });
        var outbox = new JobOutbox(client);
        await Assert.ThrowsAsync<ArgumentException>(() => outbox.ToTextAsync("work", 1, new() { IdempotencyKey = "a" }));
        await Assert.ThrowsAsync<ArgumentException>(() =>
            outbox.ToTextAsync("work", 1, new() { WaitForCapacity = TimeSpan.Zero })
        );
        await Assert.ThrowsAsync<ArgumentException>(() => outbox.ToTextAsync("other", 5, new() { Queue = "work" }));
    }
}
