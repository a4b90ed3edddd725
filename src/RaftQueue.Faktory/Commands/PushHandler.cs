using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Faktory.WorkUnits;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Faktory.Commands;

/// <summary>Implements the Faktory commands PUSH, which enqueues one job, and PUSHB, which enqueues a batch.</summary>
internal static class PushHandler
{
    private const int MaxJobs = 10_000;

    public static async Task<ReadOnlyMemory<byte>> PushAsync(CommandContext context)
    {
        using JsonDocument json = JsonText.Parse(context.Arguments);
        var job = PushedJob.Read(json.RootElement, context.FrontEnd.Limits);
        return await EnqueueAsync(context, [job], part: 0) is { } error ? throw new FaktoryException(error) : Reply.Ok;
    }

    /// <summary>
    /// Implements PUSHB. The response contains an error for each job that was not enqueued, keyed by its Faktory job id
    /// (<c>jid</c>).
    /// </summary>
    public static async Task<ReadOnlyMemory<byte>> PushManyAsync(CommandContext context)
    {
        using JsonDocument json = JsonText.Parse(context.Arguments);
        if (json.RootElement.ValueKind != JsonValueKind.Array)
            throw new FaktoryException("invalid JSON: expected an array of jobs");
        if (json.RootElement.GetArrayLength() > MaxJobs)
            throw new FaktoryException($"at most {MaxJobs} jobs can be pushed at a time");
        var errors = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var jobs = new List<PushedJob>();
        foreach (JsonElement element in json.RootElement.EnumerateArray())
        {
            try
            {
                jobs.Add(PushedJob.Read(element, context.FrontEnd.Limits));
            }
            catch (FaktoryException exception)
            {
                errors[element.ValueKind == JsonValueKind.Object ? element.Text("jid") ?? "" : ""] = exception.Message;
            }
        }

        PushedJob[][] parts =
        [
            .. jobs.GroupBy(static job => Encoding.ASCII.GetString(job.Queue), StringComparer.Ordinal)
                .SelectMany(queue => queue.Chunk(context.FrontEnd.Limits.BatchJobs)),
        ];
        foreach (PushedJob[] part in parts)
            context.Caller.RequireQueue(part[0].Queue);
        string?[] partErrors = await Task.WhenAll(parts.Select((part, number) => EnqueueAsync(context, part, number)));
        for (int i = 0; i < parts.Length; i++)
        {
            foreach (PushedJob job in partErrors[i] is null ? [] : parts[i])
                errors[job.Jid] = partErrors[i]!;
        }

        return Reply.Json(JsonSerializer.SerializeToUtf8Bytes(errors, FaktoryJson.Default.SortedDictionaryStringString));
    }

    /// <summary>Atomically enqueues jobs into one queue. Returns the error message, or null on success.</summary>
    private static async Task<string?> EnqueueAsync(CommandContext context, PushedJob[] jobs, int part)
    {
        byte[] queue = jobs[0].Queue;
        // Use a hash of the Faktory command's arguments as the idempotency key. A client that lost the response resends the same
        // arguments. Different pushes get different keys, because the arguments include the job ids.
        string line = Convert.ToHexStringLower(SHA256.HashData(context.Arguments.Span));
        IdempotencyKey key = IdempotencyKey.Of(context.Caller, $"faktory/{part}", line, body: default);
        EnqueueOutcome result = await context.FrontEnd.Requests.EnqueueAsync(
            context.Caller,
            JobsOf(queue, jobs, key),
            CancellationToken.None
        );
        string? error = FaktoryException.ErrorOf(result.Outcome);
        return result.HistoryShare is { } share ? $"{error}. {share}" : error;
    }

    private static NewJobs JobsOf(byte[] queue, PushedJob[] pushed, IdempotencyKey key)
    {
        using var buffer = new PooledBuffer();
        var builder = new EnqueueBuilder(buffer, queue, key, isSingle: false);
        foreach (PushedJob job in pushed)
            job.AddTo(ref builder);
        NewJobs jobs = builder.Finish();
        jobs.Detach();
        return jobs;
    }
}
