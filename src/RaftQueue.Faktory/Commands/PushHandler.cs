using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Faktory.WorkUnits;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Faktory.Commands;

/// <summary>Implements the Faktory commands PUSH, which enqueues one job, and PUSHB, which enqueues a batch.</summary>
internal static class PushHandler
{
    private const int MaxJobs = 10_000;

    /// <summary>The error of Faktory Enterprise for a duplicate, which clients recognize by its first word.</summary>
    private const string NotUnique = "NOTUNIQUE Job not unique";

    public static async Task<ReadOnlyMemory<byte>> PushAsync(CommandContext context)
    {
        using JsonDocument json = JsonText.Parse(context.Arguments);
        var job = PushedJob.Read(json.RootElement, context.FrontEnd.Limits);
        return (await EnqueueAsync(context, [job], KeyOf(context), part: "0"))[0] switch
        {
            null => Reply.Ok,
            NotUnique => Encoding.ASCII.GetBytes($"-{NotUnique}\r\n"),
            var error => throw new FaktoryException(error),
        };
    }

    /// <summary>
    /// Implements PUSHB. The response contains an error for each job that was not enqueued, keyed by its Faktory job id
    /// (<c>jid</c>).
    /// </summary>
    public static async Task<ReadOnlyMemory<byte>> PushManyAsync(CommandContext context)
    {
        int maxBytes = Command.MaxJobBytes(context.FrontEnd.Limits);
        var errors = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var jobs = new List<PushedJob>();
        foreach (ReadOnlyMemory<byte> text in JsonText.SplitJobs(context.Arguments, MaxJobs))
        {
            try
            {
                if (text.Length > maxBytes)
                    throw new FaktoryException($"the job has {text.Length} bytes; the limit is {maxBytes}");
                using JsonDocument json = JsonText.Parse(text);
                jobs.Add(PushedJob.Read(json.RootElement, context.FrontEnd.Limits));
            }
            catch (FaktoryException exception)
            {
                errors[JsonText.JidOf(text.Span)] = exception.Message;
            }
        }

        PushedJob[][] parts =
        [
            .. jobs.GroupBy(static job => Encoding.ASCII.GetString(job.Queue), StringComparer.Ordinal)
                .SelectMany(queue => queue.Chunk(context.FrontEnd.Limits.BatchJobs)),
        ];
        foreach (PushedJob[] part in parts)
            context.Caller.RequireQueue(part[0].Queue);
        string key = KeyOf(context);
        string?[][] partErrors = await Task.WhenAll(
            parts.Select((part, number) => EnqueueAsync(context, part, key, FormattableString.Invariant($"{number}")))
        );
        foreach ((PushedJob job, string? error) in parts.Zip(partErrors).SelectMany(static part => part.First.Zip(part.Second)))
        {
            if (error is not null)
                errors[job.Jid] = error;
        }

        return Reply.Json(JsonSerializer.SerializeToUtf8Bytes(errors, FaktoryJson.Default.SortedDictionaryStringString));
    }

    /// <summary>
    /// Returns the idempotency key of a push, which is a hash of its arguments. A client that lost the response resends the same
    /// arguments. Different pushes get different keys, because the arguments include the job ids.
    /// </summary>
    private static string KeyOf(CommandContext context) => Convert.ToHexStringLower(SHA256.HashData(context.Arguments.Span));

    /// <summary>Enqueues jobs into one queue. Returns an error message for each job, or null if it was enqueued.</summary>
    /// <param name="part">Distinguishes the enqueues of one push.</param>
    /// <param name="isKeyStale">See <see cref="PushedJob.AddTo"/>.</param>
    private static async Task<string?[]> EnqueueAsync(
        CommandContext context,
        PushedJob[] jobs,
        string key,
        string part,
        bool isKeyStale = false
    )
    {
        RetryingRequests requests = context.FrontEnd.Requests;
        NewJobs newJobs = JobsOf(IdempotencyKey.Of(context.Caller, $"faktory/{part}", key, body: default));
        EnqueueOutcome result = await requests.EnqueueAsync(context.Caller, newJobs, CancellationToken.None);
        string?[] errors = new string?[jobs.Length];
        if (FaktoryException.ErrorOf(result.Outcome) is { } error)
        {
            Array.Fill(errors, result.HistoryShare is { } share ? $"{error}. {share}" : error);
            return errors;
        }

        foreach ((int i, JobId holder) in DuplicatesOf(result).Where(duplicate => jobs[duplicate.Index].IsUnique))
        {
            errors[i] =
                isKeyStale || await IsStillUniqueAsync(context, holder)
                    ? NotUnique
                    : (await EnqueueAsync(context, [jobs[i]], key, FormattableString.Invariant($"{part}/{i}"), isKeyStale: true))[
                        0
                    ];
        }

        return errors;

        NewJobs JobsOf(IdempotencyKey idempotencyKey)
        {
            using var buffer = new PooledBuffer();
            var builder = new EnqueueBuilder(buffer, jobs[0].Queue, idempotencyKey, isSingle: false);
            foreach (PushedJob job in jobs)
                job.AddTo(ref builder, requests.UnixMs, isKeyStale);
            NewJobs built = builder.Finish();
            built.Detach();
            return built;
        }
    }

    /// <summary>Returns the jobs that were not created, each with the job that holds its unique key.</summary>
    private static List<(int Index, JobId Holder)> DuplicatesOf(EnqueueOutcome result)
    {
        var duplicates = new List<(int Index, JobId Holder)>();
        MessagePackReader rows = result.OpenJobs();
        bool isRead = rows.TryOpenRows(out int count);
        for (int i = 0; i < count && isRead; i++)
        {
            isRead = EnqueueRow.TryRead(ref rows, out EnqueueRow row);
            if (row.Duplicate)
                duplicates.Add((i, new JobId(row.Sequence, result.Outcome.Shard, row.Slot)));
        }

        Invariant.That(isRead, "the result of an enqueue can be read");
        return duplicates;
    }

    /// <summary>Returns whether a job is unfinished and within its <c>unique_for</c>, counted from its first due time.</summary>
    private static async Task<bool> IsStillUniqueAsync(CommandContext context, JobId id)
    {
        RetryingRequests requests = context.FrontEnd.Requests;
        ReadOutcome read = await requests.ReadAsync(
            () => requests.Services.Jobs.GetAsync(context.Caller, id, 0, ReadConsistency.Linearizable, CancellationToken.None),
            CancellationToken.None
        );
        if (!read.Decided)
            throw FaktoryException.Of(read, requests.IsStopping);
        if (!read.Found)
            return false;
        var reader = new MessagePackReader(read.Result.Span);
        Invariant.That(JobView.TryRead(ref reader, out JobView job), "a job can be read");
        using JsonDocument? fields = PreservedFields.Find(job.Content);
        long dueMs = Math.Max(job.CreatedAtMs, fields?.RootElement.OptionalTimeMs("at") ?? 0);
        return !job.State.IsFinished() && requests.UnixMs < dueMs + EnterpriseOptions.Of(fields).UniqueForMs;
    }
}
