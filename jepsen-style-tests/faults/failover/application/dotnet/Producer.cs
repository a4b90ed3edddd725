using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Failover;

internal static class Producer
{
    public static async Task RunAsync(RaftQueueClientOptions options)
    {
        using var client = new RaftQueueClient(options);
        var running = new List<Task>();
        Console.WriteLine("ready");
        while (Console.ReadLine() is { } line)
            running.Add(RespondAsync(client, JsonSerializer.Deserialize<Call>(line, JsonSerializerOptions.Web)!));
        await Task.WhenAll(running);
    }

    private static async Task RespondAsync(RaftQueueClient client, Call call)
    {
        object response;
        try
        {
            response = new { call.Number, Result = await ExecuteAsync(client, call) };
        }
        catch (RaftQueueException exception)
        {
            response = new { call.Number, Error = exception.Message };
        }

        Console.WriteLine(JsonSerializer.Serialize(response, JsonSerializerOptions.Web));
    }

    private static async Task<object?> ExecuteAsync(RaftQueueClient client, Call call)
    {
        switch (call)
        {
            case { Enqueue: { } enqueue }:
                var options = new EnqueueOptions
                {
                    Type = enqueue.Type,
                    Group = enqueue.Group,
                    Delay = TimeSpan.FromMilliseconds(enqueue.DelayMs),
                    Unique = enqueue.Replaces is { } key ? new(key) { OnConflict = UniqueConflict.Replace } : null,
                };
                IReadOnlyList<EnqueuedJob> jobs = enqueue.Payloads is [var only]
                    ? [await client.EnqueueAsync(enqueue.Queue, only, options)]
                    : await client.EnqueueManyAsync(enqueue.Queue, enqueue.Payloads, options);
                return jobs.Select(job => job.Id);
            case { Send: { } send }:
                return (await client.SendAsync(send.Id, "paid", send.Payload, send.Key)).JobId;
            default:
                return await client.GetJobAsync(call.Get!) is { } found
                    ? new { State = found.State.ToString().ToLowerInvariant(), Progress = found.Progress?.To<JsonElement>() }
                    : null;
        }
    }

    private sealed record Call(int Number, Enqueue? Enqueue, Send? Send, string? Get);

    private sealed record Enqueue(string Queue, string Type, Script[] Payloads, string? Group, long DelayMs, string? Replaces);

    private sealed record Send(string Id, int Payload, string Key);
}
