using Confluent.Kafka;
using RaftQueue.Client;

namespace RaftQueue.Kafka.Tests;

// Tests that a partition, a topic or a record delays only its own jobs.
public sealed partial class RelayTests
{
    /// <summary>The partition has more keys than the forwarder has slots, and they come first.</summary>
    [Fact]
    public async Task APartitionWithoutALeaderDoesNotStopTheOthers()
    {
        (string[] stuck, string[] others) = await CreateSixPartitionsAsync("leaderless");
        _kafka.SetLeader("leaderless", 4, -1);
        string[] first = await EnqueueWithOneAttemptAsync("leaderless", stuck[..600]);
        string[] second = await EnqueueWithOneAttemptAsync("leaderless", stuck[..10]);
        await EnqueueWithOneAttemptAsync("leaderless", others[..100]);
        using Relay forwarder = Start("leaderless", "--forward", "leaderless");
        await UntilSucceededAsync("leaderless", 100);
        await forwarder.WaitForOutputAsync("Partition 4 of topic leaderless is not responding; retrying: Broker: Leader not");

        _kafka.SetLeader("leaderless", 4, 1);
        await UntilSucceededAsync("leaderless", 710);
        await forwarder.WaitForOutputAsync("Partition 4 of topic leaderless is responding again");
        string[] forwarded = await ForwardedAsync("leaderless", 710);
        Assert.All(first.Zip(second), key => Assert.Equal([key.First, key.Second], KeepOnly(key.First, key.Second)));

        IEnumerable<string> KeepOnly(params string[] jobs) => forwarded.Where(jobs.Contains).Distinct();
    }

    [Fact]
    public async Task ADrainPassesAPartitionWhoseLeaderIsDownAndThenFails()
    {
        (string[] stuck, string[] others) = await CreateSixPartitionsAsync("down");
        for (int partition = 0; partition < 6; partition++)
            _kafka.SetLeader("down", partition, partition == 4 ? 3 : 1);
        _kafka.SetAvailable(3, false);
        await EnqueueWithOneAttemptAsync("down", [.. stuck[..600], .. others[..100]]);
        using Relay forwarder = Start("down", "--forward", "down", "--drain");
        await forwarder.WaitForOutputAsync("Partition 4 of topic down is not responding");
        Assert.Equal(1, await forwarder.ExitAsync());
        await UntilSucceededAsync("down", 100);
    }

    [Fact]
    public async Task JobsWithoutAGroupAvoidPartitionsWhoseLeaderIsDown()
    {
        _kafka.CreateTopic("keyless", 12);
        for (int partition = 0; partition < 12; partition++)
            _kafka.SetLeader("keyless", partition, partition == 0 ? 1 : 3);
        _kafka.SetAvailable(3, false);
        await _client.EnqueueBatchAsync("keyless", [.. Enumerable.Repeat(new NewJob(), 200)]);
        using var scratch = new Scratch();
        await File.WriteAllTextAsync(scratch.Path("settings"), "message.timeout.ms = 3000\n");
        using Relay forwarder = Start("keyless", "--forward", "keyless", "--kafka-settings", scratch.Path("settings"));
        await UntilSucceededAsync("keyless", 200);
    }

    [Fact]
    public async Task ADrainPassesARejectedRecordAndThenFails()
    {
        var large = new NewJob { Group = "ada", Payload = JsonText.FromString(new string('x', 4000)) };
        await _client.EnqueueBatchAsync("passed", [large]);
        string[] jobs = await EnqueueWithOneAttemptAsync("passed", ["ada", .. Enumerable.Repeat("grace", 20)]);
        using var scratch = new Scratch();
        await File.WriteAllTextAsync(scratch.Path("settings"), "message.max.bytes = 3000\n");
        using Relay forwarder = Start("passed", "--forward", "passed", "--drain", "--kafka-settings", scratch.Path("settings"));
        Assert.Equal(1, await forwarder.ExitAsync());
        Assert.Equal([JobState.Blocked, .. Enumerable.Repeat(JobState.Succeeded, 20)], await StatesAsync(jobs));
    }

    [Fact]
    public async Task OneForwarderServesSeveralTopics()
    {
        string[] orders = await EnqueueWithOneAttemptAsync("orders", "ada");
        string[] refunds = await EnqueueWithOneAttemptAsync("refunds", "ada");
        using var forwarder = new Relay(
            cluster,
            [$"kafka://{_kafka.Brokers}", "--forward", "orders", "--forward", "refunds=shop.refunds", "--drain"]
        );
        await forwarder.WaitForOutputAsync("jobs forwarded: 2");
        Assert.Equal(0, await forwarder.ExitAsync());
        Assert.Equal(orders, await ForwardedAsync("orders", 1));
        Assert.Equal(refunds, await ForwardedAsync("shop.refunds", 1));
    }

    [Theory]
    [InlineData("murmur2_random")]
    [InlineData("consistent_random")]
    [InlineData("fnv1a")]
    public async Task ThePredictedPartitionIsTheOneThatLibrdkafkaChooses(string partitioner)
    {
        string[] keys = [.. Enumerable.Range(0, 200).Select(key => $"{key}{new string('ä', key % 5)}")];
        Assert.Equal(
            await _kafka.PartitionsOfAsync(keys, 7, partitioner),
            keys.Select(key => KeyPartitioner.PartitionOf(key, 7, partitioner)!.Value)
        );
    }

    [Fact]
    public async Task TheExportNamesAPartitionWithoutALeader()
    {
        _kafka.CreateTopic("exported", 1);
        _kafka.SetLeader("exported", 0, -1);
        await FinishAsync("exported", 1);
        using Relay relay = Start("exported", "--queue", "exported");
        await relay.WaitForOutputAsync("partition 0 of topic exported: Broker: Leader not available");
    }

    /// <summary>Creates a topic, and returns keys of its partition 4 and keys of its other partitions.</summary>
    private async Task<(string[] OfPartition4, string[] Others)> CreateSixPartitionsAsync(string topic)
    {
        _kafka.CreateTopic(topic, 6);
        string[] keys = [.. Enumerable.Range(0, 4200).Select(key => $"key{key}")];
        int[] partitions = await _kafka.PartitionsOfAsync(keys, 6, "murmur2_random");
        return ([.. keys.Where((_, i) => partitions[i] == 4)], [.. keys.Where((_, i) => partitions[i] != 4)]);
    }

    private Task UntilSucceededAsync(string queue, int count) =>
        Run.UntilAsync($"{count} jobs succeed", async () =>
            (await _client.Administration.GetQueueAsync(queue))!.Counts.Succeeded == count
        );
}
