using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Models;

namespace RaftQueue.Outbox;

/// <summary>Enqueues outbox rows and holds those that the cluster rejects, with the later rows of their groups.</summary>
/// <param name="holdsLease">
/// Called before every request. After another relay has taken over, the rows may have been enqueued so long ago that the cluster
/// no longer deduplicates them.
/// </param>
internal sealed class RowSender(RaftQueueClient client, Func<Task<bool>> holdsLease)
{
    private const int MaxBatchSize = 500;
    private const string UnknownDefaultGroup =
        " The later rows without a group wait too, because the relay's token needs the read role to see whether the queue has "
        + "a default group.";

    /// <summary>
    /// How long the sender does without deduplication keys after the cluster has refused them. The role "enqueue" may not read
    /// the cluster version, so only a request shows that it has risen.
    /// </summary>
    private const int PauseAfterRefusalMs = 1000;

    private long _triesKeysAtMs;

    /// <summary>
    /// Enqueues the rows of one queue in order. Returns the error that stopped it early, such as a full queue or an unavailable
    /// cluster, or null. Each row records its own outcome; a row with neither <see cref="OutboxRow.IsFinished"/> nor
    /// <see cref="OutboxRow.Hold"/> set must be sent again.
    /// </summary>
    /// <param name="stop">Prevents further requests from starting.</param>
    /// <param name="abort">Cancels the wait for a response.</param>
    public async Task<RaftQueueException?> TrySendAsync(
        IReadOnlyList<OutboxRow> rows,
        CancellationToken stop,
        CancellationToken abort
    )
    {
        var hasDefaultGroup = new Lazy<Task<bool?>>(() => HasDefaultGroupAsync(rows[0], abort));
        var heldGroups = new HashSet<string>(StringComparer.Ordinal);
        int maxBatchSize = MaxBatchSize;
        try
        {
            // Outcomes are settled strictly in row order, so no row is sent before all earlier rows of its group are finished.
            for (int i = 0; i < rows.Count; )
            {
                OutboxRow row = rows[i];
                if (heldGroups.Contains(row.GroupKey) && !row.IsFinished)
                    row.HoldBehindEarlierRow();
                else if (row.RejectionReason is not null)
                {
                    bool? isInGroup = await IsInGroupAsync(row).ConfigureAwait(false);
                    row.RejectionReason += isInGroup is null ? UnknownDefaultGroup : "";
                    row.HoldAsRejected(isInGroup != false);
                    heldGroups.Add(row.Hold!);
                }
                else if (!row.IsFinished)
                {
                    // This precedes the lease's check, which a slow database can make outlast the pause.
                    bool hasKeys = Environment.TickCount64 >= Volatile.Read(ref _triesKeysAtMs);
                    if (stop.IsCancellationRequested || !await holdsLease().ConfigureAwait(false))
                        break;
                    OutboxRow[] batch = NextBatch(rows.Skip(i), heldGroups, maxBatchSize, hasKeys);
                    bool isDecided = await TrySendBatchAsync(batch, hasKeys, abort).ConfigureAwait(false);
                    maxBatchSize = isDecided ? Math.Min(MaxBatchSize, 2 * maxBatchSize) : batch.Length / 2;
                    continue;
                }
                else if (row.Conflict is not null && await IsInGroupAsync(row).ConfigureAwait(false) != false)
                {
                    // Until the conflict is stored, another relay could enqueue the row after the later rows of its group.
                    break;
                }

                i++;
            }

            return null;
        }
        catch (RaftQueueException exception)
        {
            return exception;
        }

        Task<bool?> IsInGroupAsync(OutboxRow row) => row.HasGroup ? Task.FromResult<bool?>(true) : hasDefaultGroup.Value;
    }

    /// <summary>
    /// Returns the rows for one request, up to the next rejected row. A row that may conflict is sent alone, so that its outcome
    /// follows those of the earlier rows. So is a row with an idempotency key, whose retry must be an identical request.
    /// </summary>
    private static OutboxRow[] NextBatch(IEnumerable<OutboxRow> rows, HashSet<string> heldGroups, int maxSize, bool hasKeys)
    {
        IEnumerable<OutboxRow> next = rows.Where(row => !heldGroups.Contains(row.GroupKey)).Take(maxSize);
        return IsAlone(next.First()) ? [next.First()] : [.. next.TakeWhile(row => !IsAlone(row) && row.RejectionReason is null)];

        bool IsAlone(OutboxRow row) => row.MayConflict || (row.HasOwnUnique && !hasKeys);
    }

    /// <summary>
    /// Returns false if the batch must be split. Part of it may be accepted if it was too large for a request or for the queue's
    /// free capacity, or if the error does not name the invalid row.
    /// </summary>
    /// <param name="hasKeys">Whether the rows are sent with deduplication keys.</param>
    private async Task<bool> TrySendBatchAsync(OutboxRow[] rows, bool hasKeys, CancellationToken cancellationToken)
    {
        try
        {
            string? key = rows[0].HasOwnUnique && !hasKeys ? rows[0].Key : null;
            await client
                .EnqueueBatchAsync(rows[0].Queue, ToBatch(rows, hasKeys), rows.Length, key, cancellationToken)
                .ConfigureAwait(false);
            foreach (OutboxRow row in rows)
                row.IsEnqueued = true;
            return true;
        }
        catch (RaftQueueException refusal) when (hasKeys && RefusesKeys(refusal))
        {
            Volatile.Write(ref _triesKeysAtMs, Environment.TickCount64 + PauseAfterRefusalMs);
            return true;
        }
        catch (RaftQueueException conflict) when (conflict.Code == "unique_conflict")
        {
            foreach ((OutboxRow row, _) in NamedRows(rows, conflict))
                row.MayConflict = true;
            if (rows.Length == 1)
                rows[0].Conflict = conflict.Message;
            return rows.Length == 1 || rows.Any(row => row.MayConflict);
        }
        catch (RaftQueueException rejection)
        {
            if (await IsPermanentAsync(rejection, rows[0].Queue, cancellationToken).ConfigureAwait(false))
                MarkRejectedRows(rows, rejection);
            else if (rejection.Status != 429 || rows.Length == 1)
                throw;
            return rows.Any(row => row.RejectionReason is not null);
        }
    }

    /// <summary>Returns whether the queue has a default group, or null if the token may not see that.</summary>
    private async Task<bool?> HasDefaultGroupAsync(OutboxRow row, CancellationToken cancellationToken)
    {
        try
        {
            return row.HasUsableQueue
                && await client.Administration.GetQueueAsync(row.Queue, cancellationToken).ConfigureAwait(false)
                    is { Settings.Defaults.Group: not null };
        }
        catch (RaftQueueException exception) when (exception.Code is "forbidden" or "invalid_request")
        {
            return exception.Code == "forbidden" ? null : false;
        }
    }

    /// <summary>
    /// Returns whether the error is caused by a row itself, rather than by the cluster's address, the token or a temporary
    /// condition. If the token may enqueue to the queue, a missing permission concerns a row, for example its dependency.
    /// </summary>
    private async Task<bool> IsPermanentAsync(RaftQueueException rejection, string queue, CancellationToken cancellationToken) =>
        rejection.Code switch
        {
            "invalid_request" or "payload_too_large" or "job_not_found" or "idempotency_conflict" => true,
            "forbidden" => (await client.Api.GetSessionAsync(cancellationToken).ConfigureAwait(false)).Allows(
                TokenRole.Enqueue,
                queue
            ),
            _ => false,
        };

    /// <summary>A cluster of version 4 may also have nodes of release 1.2.0, which do not know the field.</summary>
    private static bool RefusesKeys(RaftQueueException exception) =>
        exception.Code == "upgrade_required" || exception.Errors.Any(error => error.Pointer == "/jobs/0/deduplicationKey");

    private static void MarkRejectedRows(OutboxRow[] rows, RaftQueueException rejection)
    {
        foreach ((OutboxRow row, string reason) in NamedRows(rows, rejection))
            row.RejectionReason ??= reason;
        if (rows.Length == 1)
            rows[0].RejectionReason ??= rejection.Message;
    }

    private static IEnumerable<(OutboxRow Row, string Reason)> NamedRows(OutboxRow[] rows, RaftQueueException rejection)
    {
        foreach (RequestError error in rejection.Errors)
        {
            // The pointer locates the invalid field. For example, /jobs/3/delayMs refers to the row at index 3.
            string[] segments = error.Pointer.Split('/', 4);
            if (
                segments is [_, "jobs", string index, ..]
                && int.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out int i)
                && i < rows.Length
            )
                yield return (rows[i], segments.Length == 4 ? $"{segments[3]}: {error.Detail}" : error.Detail);
        }
    }

    private static byte[] ToBatch(OutboxRow[] rows, bool hasKeys)
    {
        using var batch = new MemoryStream(rows.Sum(row => row.Json.Length + 128));
        batch.Write("""{"jobs":["""u8);
        for (int i = 0; i < rows.Length; i++)
        {
            if (i > 0)
                batch.WriteByte((byte)',');
            rows[i].WriteJob(batch, hasKeys);
        }

        batch.Write("]}"u8);
        return batch.ToArray();
    }
}
