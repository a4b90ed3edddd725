// Runs the workloads with the .NET client. ../README.md describes the commands. Usage: RaftQueue.Drain URL
using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Workers;

using var client = new RaftQueueClient(
    new RaftQueueClientOptions
    {
        Servers = [new Uri(args[0])],
        Token = Environment.GetEnvironmentVariable("RAFTQUEUE_TOKEN"),
        CertificateAuthorities = Environment.GetEnvironmentVariable("RAFTQUEUE_CA") is { } file
            ? [X509CertificateLoader.LoadCertificateFromFile(file)]
            : null,
    }
);
while (await Console.In.ReadLineAsync() is { } line)
{
    using var command = JsonDocument.Parse(line);
    TimeSpan cpuBefore = Environment.CpuUsage.TotalTime;
    TimeSpan elapsed = await RunAsync(command.RootElement);
    TimeSpan cpu = Environment.CpuUsage.TotalTime - cpuBefore;
    Console.WriteLine(JsonSerializer.Serialize(new { seconds = elapsed.TotalSeconds, cpuSeconds = cpu.TotalSeconds }));
}

Task<TimeSpan> RunAsync(JsonElement command)
{
    (string queue, int count) = (command.GetProperty("queue").GetString()!, command.GetProperty("count").GetInt32());
    if (command.GetProperty("workload").ValueEquals("enqueue"))
        return EnqueueAsync(queue, count);
    int handlerMs = command.TryGetProperty("handler_ms", out JsonElement value) ? value.GetInt32() : 0;
    return DrainAsync(queue, count, command.GetProperty("concurrency").GetInt32(), handlerMs);
}

async Task<TimeSpan> EnqueueAsync(string queue, int count)
{
    string text = new('x', 100);
    long startedAt = Stopwatch.GetTimestamp();
    for (int number = 0; number < count; number++)
        await client.EnqueueAsync(queue, new NewJob { Type = "bench", Payload = JsonText.From(new { number, text }) });
    return Stopwatch.GetElapsedTime(startedAt);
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
