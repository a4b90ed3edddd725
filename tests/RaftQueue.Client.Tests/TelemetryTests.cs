using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace RaftQueue.Client.Tests;

/// <summary>
/// Checks that spans and metrics are each recorded if only they have a listener. Listeners affect the whole process, so these
/// tests do not run in parallel with others.
/// </summary>
[Collection(nameof(TelemetryTests))]
[CollectionDefinition(nameof(TelemetryTests), DisableParallelization = true)]
public sealed class TelemetryTests
{
    private const string Name = "RaftQueue.Client";

    [Fact]
    public async Task EnqueuesAndHandlersHaveSpans()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Name,
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await EnqueueAndProcessAsync();
        Assert.Equal(
            ["send q a1", "process q job1"],
            spans.Select(span => $"{span.DisplayName} {span.GetTagItem("messaging.message.id")}")
        );
    }

    [Fact]
    public async Task AHandlersSpanHasTheJobTypeTheAttemptAndTheException()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Name,
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        using RaftQueueClient client = new FakeQueue("1,\"type\":\"Mail\"").Servers.Client();
        var options = new WorkerOptions { Queues = ["q"], StopWhenEmpty = true };
        await new Worker(client, options, (_, _) => throw new FormatException("no address")).RunAsync(CancellationToken.None);
        Activity span = Assert.Single(spans);
        Assert.Equal("Mail", span.GetTagItem("raftqueue.job.type"));
        Assert.Equal(1, span.GetTagItem("raftqueue.job.attempt"));
        Assert.Equal("System.FormatException", span.GetTagItem("error.type"));
        Assert.Contains(new("exception.message", "no address"), Assert.Single(span.Events).Tags);
    }

    [Fact]
    public async Task EnqueuesAndHandlersAreCounted()
    {
        var counts = new ConcurrentQueue<string>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == Name)
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => counts.Enqueue($"{instrument.Name} {value}"));
        listener.Start();
        await EnqueueAndProcessAsync();
        Assert.Equal(["messaging.client.sent.messages 1", "messaging.client.consumed.messages 1"], counts);
    }

    private static async Task EnqueueAndProcessAsync()
    {
        var queue = new FakeQueue("1")
        {
            Before = request =>
                request.Path == "/v1/queues/q/jobs" ? FakeServers.Json(201, """{"id":"a1","state":"ready"}""") : null,
        };
        using RaftQueueClient client = queue.Servers.Client();
        await client.EnqueueAsync("q", new NewJob());
        var options = new WorkerOptions { Queues = ["q"], StopWhenEmpty = true };
        await new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done()))
            .RunAsync(CancellationToken.None)
            .WaitAsync(TimeSpan.FromSeconds(30));
    }
}
