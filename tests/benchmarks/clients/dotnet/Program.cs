// Drains backlogs with the .NET worker. ../README.md describes the commands. Usage: RaftQueue.Drain URL
using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Workers;

using var client = new RaftQueueClient(new Uri(args[0]));
while (await Console.In.ReadLineAsync() is { } line)
{
    using var command = JsonDocument.Parse(line);
    TimeSpan elapsed = await DrainAsync(
        command.RootElement.GetProperty("queue").GetString()!,
        command.RootElement.GetProperty("count").GetInt32(),
        command.RootElement.GetProperty("concurrency").GetInt32(),
        command.RootElement.TryGetProperty("handler_ms", out JsonElement handlerMs) ? handlerMs.GetInt32() : 0
    );
    Console.WriteLine(JsonSerializer.Serialize(new { seconds = elapsed.TotalSeconds }));
}

async Task<TimeSpan> DrainAsync(string queue, int count, int concurrency, int handlerMs)
{
    using var stop = new CancellationTokenSource();
    long startedAt = 0;
    int started = 0;
    // The lambda does not name the type of the job, which differs in earlier commits.
    JobHandler handler = (_, cancellationToken) => HandleAsync(cancellationToken);
    await new Worker(client, new WorkerOptions { Queues = [queue], Concurrency = concurrency }, handler).RunAsync(stop.Token);
    return started == count
        ? Stopwatch.GetElapsedTime(startedAt)
        : throw new InvalidOperationException($"{count} jobs ran {started} times.");

    async Task<JobOutcome> HandleAsync(CancellationToken cancellationToken)
    {
        int number = Interlocked.Increment(ref started);
        if (number == 1)
            startedAt = Stopwatch.GetTimestamp();
        if (handlerMs > 0)
            await Task.Delay(handlerMs, cancellationToken);
        if (number == count)
            await stop.CancelAsync();
        return JobOutcome.Done();
    }
}
