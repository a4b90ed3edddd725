using System.Text.Json;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Harness;

/// <summary>Records HTTP responses in the history's calls.</summary>
/// <remarks>
/// The outcome stays unknown if there is no response or it is indefinite (500, 504, or no error code). A rejection with an error
/// code and without a log index had no effect.
/// </remarks>
internal static class HttpHistory
{
    private const int Unavailable = 503;

    public static void Record(Operation call, RecordedResponse response)
    {
        if (response.Status == 0 || response.Status is >= 500 and not Unavailable || Parse(response.Body) is not { } document)
            return;
        using (document)
        {
            JsonElement root = document.RootElement;
            if (response.Position is { } position)
                (call.Shard, call.Index) = position;
            if (response.Status is 200 or 201)
                RecordSuccess(call, response, root);
            else
                RecordRejection(call, response, root);
        }
    }

    /// <summary>Returns the cursor for the next page of a list, or null after the last page.</summary>
    public static string? Next(RecordedResponse response)
    {
        using JsonDocument? document = Parse(response.Body);
        return document?.RootElement.TryGetProperty("next", out JsonElement next) == true ? next.GetString() : null;
    }

    private static void RecordSuccess(Operation call, RecordedResponse response, JsonElement root)
    {
        // An empty response without an index, as sent by a node that is stopping, cannot be checked against the log.
        bool isEmptyLease = call.Kind == OperationKind.Lease && root.GetProperty("jobs").GetArrayLength() == 0;
        if (isEmptyLease && response.Position is null)
            return;
        call.End = OperationEnd.Applied;
        call.Code = isEmptyLease ? ResultCode.Empty : ResultCode.Ok;
        call.Replayed = response.Replayed;
        switch (call.Kind)
        {
            case OperationKind.Enqueue:
                RecordJob(call.Jobs[0], root);
                call.Response = ResponseText(call, EnqueuedRow(call.Jobs[0], root));
                break;
            case OperationKind.Lease:
                List<JsonElement> jobs = [.. root.GetProperty("jobs").EnumerateArray()];
                call.Grants = [.. jobs.Select(job => HttpJob.Grant(job, call.DelayMs ?? 0))];
                call.Response = ResponseText(call, [.. jobs.Select(job => GrantRow(call, job))]);
                break;
            case OperationKind.Read:
                call.Found = HttpJob.Snapshot(root);
                call.Response = HttpJob.AllFields(root).ToString();
                break;
            case OperationKind.ListQueues:
                call.Names =
                [
                    .. root.GetProperty("queues").EnumerateArray().Select(queue => queue.GetProperty("name").GetString()!),
                ];
                break;
            case var _ when call.IsOnLease:
                RecordToken(call, root.GetProperty("results")[0]);
                break;
            default:
                break;
        }
    }

    /// <summary>
    /// Records a rejection. If the response has a log index, the call was committed and the state machine rejected it; otherwise
    /// it was definitely not applied. Without an error code, the outcome stays unknown.
    /// </summary>
    private static void RecordRejection(Operation call, RecordedResponse response, JsonElement root)
    {
        if (root.ValueKind != JsonValueKind.Object || !root.TryGetProperty("code", out JsonElement named))
            return;
        string code = named.GetString()!;
        call.End = response.Position is null ? OperationEnd.NotApplied : OperationEnd.Applied;
        call.Code = code switch
        {
            "unique_conflict" => ResultCode.UniqueConflict,
            "idempotency_conflict" => ResultCode.IdempotencyConflict,
            "job_not_found" => ResultCode.JobNotFound,
            "queue_not_found" => ResultCode.QueueNotFound,
            "wrong_state" => ResultCode.WrongState,
            "version_mismatch" => ResultCode.VersionMismatch,
            "queue_full" => root.TryGetProperty("retryAfterMs", out _) ? ResultCode.QueueFull : ResultCode.BatchTooLarge,
            "too_many_queues" => ResultCode.TooManyQueues,
            "overloaded" => ResultCode.StateFull,
            _ => ResultCode.InvalidCommand,
        };
        call.Rejection = response.Position is null ? RejectionName(code) : call.Code.ToString();
        if (call.Kind == OperationKind.Read && call.Code == ResultCode.JobNotFound)
            call.Response = "";
        if (call.Code != ResultCode.UniqueConflict)
            return;
        ulong? holder = root.TryGetProperty("jobId", out _) ? HttpJob.Id(root, "jobId").Sequence : null;
        call.Response = ResponseText(call, $"0 {call.Code} {holder}");
    }

    /// <summary>
    /// Converts an error code to the simulator's name for the rejection: <c>no_leader</c> becomes <c>NoLeader</c>.
    /// </summary>
    private static string RejectionName(string code) =>
        string.Concat(
            code.Split('_', StringSplitOptions.RemoveEmptyEntries).Select(part => char.ToUpperInvariant(part[0]) + part[1..])
        );

    private static string ResponseText(Operation call, params IEnumerable<string> rows) =>
        ResultText.Head(call.Code, call.Replayed, call.Index.Value) + string.Concat(rows.Select(row => "\n  " + row));

    private static void RecordJob(RequestedJob asked, JsonElement job)
    {
        asked.Job = HttpJob.Id(job);
        asked.Created = !job.TryGetProperty("duplicate", out _);
        if (job.TryGetProperty("replaced", out JsonElement replaced))
            asked.Replaced = replaced.GetBoolean();
    }

    /// <summary>
    /// Formats an enqueue response in the reference model's text format. The response does not include the payload's kind, which
    /// is assumed to be JSON because the harness sends nothing else.
    /// </summary>
    private static string EnqueuedRow(RequestedJob asked, JsonElement job)
    {
        JobDetails snapshot = HttpJob.AllFields(job) with { PayloadKind = PayloadKind.Json };
        return $"{ResultText.Enqueued(snapshot.Sequence, snapshot.State, asked.Created, asked.Replaced)} {snapshot}";
    }

    private static string GrantRow(Operation call, JsonElement job)
    {
        JsonElement lease = job.GetProperty("lease");
        return $"{lease.GetProperty("fence").GetUInt64()} {HttpJob.Time(lease, "expiresAt")} "
            + $"{lease.GetProperty("remainingMs").GetInt64()} {HttpJob.AllFields(job, call.Worker)}";
    }

    private static void RecordToken(Operation call, JsonElement row)
    {
        switch (row.GetProperty("status").GetString())
        {
            case "ok":
                call.Status = LeaseVerbStatus.Ok;
                if (call.Kind == OperationKind.Extend)
                    call.ExpiresAtMs = HttpJob.Time(row, "expiresAt");
                break;
            case "lease_lost":
                call.Status = LeaseVerbStatus.LeaseLost;
                break;
            case "unknown":
                call.End = OperationEnd.Info;
                return;
            default:
                call.End = OperationEnd.NotApplied;
                return;
        }

        call.Response = ResponseText(
            call,
            call.Kind == OperationKind.Extend ? Extended(call, row).ToString() : call.Status.ToString()
        );
    }

    private static ExtendRow Extended(Operation call, JsonElement row) =>
        new(
            call.Status,
            call.ExpiresAtMs,
            row.TryGetProperty("remainingMs", out JsonElement remaining) ? remaining.GetInt64() : 0,
            row.TryGetProperty("cancelRequested", out JsonElement requested) && requested.GetBoolean()
        );

    private static JsonDocument? Parse(ReadOnlyMemory<byte> body)
    {
        try
        {
            return JsonDocument.Parse(body);
        }
        catch (JsonException)
        {
            return null; // for example a proxy's error page, which leaves the outcome unknown
        }
    }
}
