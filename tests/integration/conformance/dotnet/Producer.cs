using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Conformance;

internal static class Producer
{
    public static async Task RunAsync(RaftQueueClientOptions options)
    {
        using var client = new RaftQueueClient(options);
        var running = new List<Task>();
        while (Console.ReadLine() is { } line)
        {
            Call[] calls = JsonSerializer.Deserialize<Call[]>(line, JsonSerializerOptions.Web)!;
            running.AddRange(calls.Select(call => EnqueueAsync(client, call)));
        }

        await Task.WhenAll(running);
    }

    private static async Task EnqueueAsync(RaftQueueClient client, Call call)
    {
        var job = new NewJob
        {
            Type = "task",
            Payload = JsonText.From(call.Payload),
            Priority = call.Priority,
            Unique = call.UniqueKey is null ? null : new UniqueOptions(call.UniqueKey) { OnConflict = UniqueConflict.Reject },
        };
        try
        {
            string id = call.Message switch
            {
                null => (await client.EnqueueAsync(call.Queue, job, new() { IdempotencyKey = call.IdempotencyKey })).Id,
                (var name, { } to, var key) => (await client.SendAsync(to, name, call.Payload, key)).JobId,
                var (name, _, key) => (
                    await client.SendByUniqueKeyAsync(call.Queue, call.UniqueKey!, name, call.Payload, key)
                ).JobId,
            };
            Events.Print(new Result(call.Name, "enqueued", id, Code: null));
        }
        catch (RaftQueueException exception)
        {
            Events.Print(new Result(call.Name, exception.IsOutcomeUnknown ? "unknown" : "failed", Id: null, exception.Code));
        }
    }

    private sealed record Call(
        string Name,
        string Queue,
        JsonElement Payload,
        int? Priority,
        string? UniqueKey,
        string? IdempotencyKey,
        Message? Message
    );

    private sealed record Message(string Name, string? Id, string? Key);

    private sealed record Result(string Name, string Outcome, string? Id, string? Code, string Event = "result");
}
