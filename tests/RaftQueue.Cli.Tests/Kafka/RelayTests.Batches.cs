using System.Text.Json;
using Confluent.Kafka;
using RaftQueue.Client;

namespace RaftQueue.Kafka.Tests;

// Tests that a record does not suffer for the batch in which it was sent.
public sealed partial class RelayTests
{
    [Fact]
    public async Task TheExportKeepsTheContentOfJobsWhoseBatchIsTooLarge()
    {
        await using var topic = new StrictTopic(_kafka, "batched", partitions: 3);
        string[] large = await FinishAsync("batched", 1, _ => true, error: new string('x', StrictTopic.MaxMessageBytes));
        await FinishAsync("batched", 200, _ => true);
        using Relay relay = Start("batched", "--queue", "batched");
        IReadOnlyList<Message<string, string>> records = await _kafka.ReadAsync("batched", records =>
            records.DistinctBy(record => record.Key).Count() > 200
        );
        Assert.Equal(
            large,
            records
                .Where(record => !JsonElement.Parse(record.Value).TryGetProperty("error", out _))
                .Select(record => MockKafka.Header(record, "job"))
                .Distinct()
        );
        Assert.NotEqual(0, topic.RejectedBatches);
    }

    [Theory]
    [InlineData("oversized", 200, "ada", StrictTopic.MaxMessageBytes)]
    [InlineData("compacted", 10, null, 1)]
    public async Task TheForwarderRejectsOnlyTheInvalidRecordOfABatch(string name, int valid, string? group, int length)
    {
        await using var topic = new StrictTopic(_kafka, name);
        var job = new NewJob { Group = group, Payload = JsonText.FromString(new string('x', length)) };
        string invalid = (await _client.EnqueueBatchAsync(name, [job]))[0].Id;
        string[] jobs = await EnqueueWithOneAttemptAsync(name, [.. Enumerable.Range(0, valid).Select(key => $"key{key}")]);
        using var scratch = new Scratch();
        await File.WriteAllTextAsync(scratch.Path("settings"), "linger.ms = 1000\n");
        using Relay forwarder = Start(name, "--forward", name, "--drain", "--kafka-settings", scratch.Path("settings"));
        await forwarder.WaitForOutputAsync("jobs forwarded");
        Assert.Equal(1, forwarder.Count($"jobs forwarded: {valid}"));
        Assert.Equal(forwarder.Count($"Kafka rejected job {invalid}"), forwarder.Count("Kafka rejected job"));
        Assert.Equal(jobs.Order(), (await ForwardedAsync(name, valid)).Distinct().Order());
        await forwarder.WaitForOutputAsync($"Kafka: topic {name}, job {invalid}");
        Assert.NotEqual(0, topic.RejectedBatches);
    }
}
