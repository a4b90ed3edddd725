using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Commands;

/// <summary>Implements QUEUE PAUSE, RESUME, REMOVE and LATENCY. Each takes queue names, or <c>*</c> for all queues.</summary>
internal static class QueueCommands
{
    public static async Task<ReadOnlyMemory<byte>> RunAsync(CommandContext context)
    {
        string[] words = context.Words();
        if (words.Length < 2)
            throw new FaktoryException("QUEUE requires a subcommand and at least one queue name");
        var names = words[1..].ToHashSet(StringComparer.Ordinal);
        if (words[0] == "LATENCY")
            return await GetLatencyAsync(context, names);
        if (names.Contains("*"))
            await QueueNames.ReadAllAsync(context.FrontEnd.Requests, context.Caller, (scoped in QueueView queue) =>
                names.Add(Encoding.ASCII.GetString(queue.Name))
            );
        names.Remove("*");
        byte[][] queues = [.. names.Select(QueueNames.Validate)];
        foreach (byte[] queue in queues)
            context.Caller.RequireQueue(queue);
        foreach (byte[] queue in queues)
            await ChangeAsync(context, words[0], queue);
        return Reply.Ok;
    }

    private static async Task ChangeAsync(CommandContext context, string verb, byte[] queue)
    {
        if (verb == "REMOVE")
        {
            // As in Faktory, QUEUE REMOVE does not affect leased and scheduled jobs. The other waiting jobs are cancelled instead
            // of deleted, so they can still be retried.
            await MutateHandler.ChangeAsync(
                context,
                BulkAction.Cancel,
                new() { Queue = queue, States = (1 << (int)JobState.Ready) | (1 << (int)JobState.Blocked) }
            );
            return;
        }

        QueueService queues = context.FrontEnd.Requests.Services.Queues;
        Func<Task<ResourceOutcome>> submit = verb switch
        {
            "PAUSE" => () => queues.PauseAsync(context.Caller, queue, key: null),
            "RESUME" => () => queues.ResumeAsync(context.Caller, queue, key: null),
            _ => throw new FaktoryException("QUEUE supports the subcommands PAUSE, RESUME, REMOVE and LATENCY"),
        };
        ResourceOutcome result = await context.FrontEnd.Requests.SubmitAsync(submit, CancellationToken.None);
        if (result.Outcome.Code != ResultCode.QueueNotFound)
            FaktoryException.ThrowIfFailed(result.Outcome);
    }

    /// <summary>Returns how many seconds the oldest ready job of each queue has waited.</summary>
    private static async Task<ReadOnlyMemory<byte>> GetLatencyAsync(CommandContext context, HashSet<string> names)
    {
        long nowMs = context.FrontEnd.Requests.UnixMs;
        var latencies = new SortedDictionary<string, double>(StringComparer.Ordinal);
        foreach (string name in names.Where(static name => name != "*"))
        {
            context.Caller.RequireQueue(Encoding.UTF8.GetBytes(name));
            latencies[name] = 0;
        }

        await QueueNames.ReadAllAsync(context.FrontEnd.Requests, context.Caller, (scoped in QueueView queue) =>
        {
            string name = Encoding.ASCII.GetString(queue.Name);
            if (names.Contains("*") || names.Contains(name))
                latencies[name] = queue.OldestReadyAtMs is { } since ? Math.Max(0, nowMs - since) / 1000.0 : 0;
        });
        return Reply.Json(JsonSerializer.SerializeToUtf8Bytes(latencies, FaktoryJson.Default.SortedDictionaryStringDouble));
    }
}
