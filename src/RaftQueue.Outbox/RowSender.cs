using System.Globalization;
using RaftQueue.Client;

namespace RaftQueue.Outbox;

/// <summary>Enqueues outbox rows and identifies those that the cluster rejects permanently.</summary>
/// <param name="holdsLease">
/// Called before every request. After another relay has taken over, the rows may have been enqueued so long ago that the cluster
/// no longer deduplicates them.
/// </param>
internal sealed class RowSender(RaftQueueClient client, Func<Task<bool>> holdsLease)
{
    /// <summary>
    /// Enqueues the rows of one queue in order. Returns the error that stopped it early, such as a full queue or an unavailable
    /// cluster, or null. Each row records its own outcome; a row with neither <see cref="OutboxRow.IsEnqueued"/> nor
    /// <see cref="OutboxRow.RejectionReason"/> set must be sent again.
    /// </summary>
    /// <param name="stop">Prevents further requests from starting.</param>
    /// <param name="abort">Cancels the wait for a response.</param>
    public async Task<RaftQueueException?> TrySendAsync(
        IReadOnlyList<OutboxRow> rows,
        CancellationToken stop,
        CancellationToken abort
    )
    {
        try
        {
            for (int i = 0; i < rows.Count && !stop.IsCancellationRequested; )
            {
                // A row whose job sets its own `unique` option is deduplicated by an idempotency key instead. A retry must then
                // be an identical request, so such a row is sent alone.
                OutboxRow[] batch = rows[i].HasOwnUnique ? [rows[i]] : [.. rows.Skip(i).TakeWhile(row => !row.HasOwnUnique)];
                if (!await SendAsync(batch, abort).ConfigureAwait(false))
                    break;
                i += batch.Length;
            }

            return null;
        }
        catch (RaftQueueException exception)
        {
            return exception;
        }
    }

    /// <summary>Returns false if the lease was lost before all rows were sent.</summary>
    private async Task<bool> SendAsync(OutboxRow[] rows, CancellationToken cancellationToken)
    {
        while (rows.Length > 0)
        {
            if (!await holdsLease().ConfigureAwait(false))
                return false;
            try
            {
                string? key = rows[0].HasOwnUnique ? rows[0].Key : null;
                await client
                    .EnqueueBatchAsync(rows[0].Queue, ToBatch(rows), rows.Length, key, cancellationToken)
                    .ConfigureAwait(false);
                foreach (OutboxRow row in rows)
                    row.IsEnqueued = true;
                return true;
            }
            catch (RaftQueueException rejection)
            {
                if (await IsPermanentAsync(rejection, rows[0].Queue, cancellationToken).ConfigureAwait(false))
                    MarkRejectedRows(rows, rejection);
                else if (rejection.Status != 429 || rows.Length == 1)
                    throw;
                OutboxRow[] others = [.. rows.Where(row => row.RejectionReason is null)];
                if (others.Length == rows.Length)
                {
                    // Split the batch, because part of it may be accepted if it was too large for a request or for the queue's
                    // free capacity.
                    if (!await SendAsync(rows[..(rows.Length / 2)], cancellationToken).ConfigureAwait(false))
                        return false;
                    others = rows[(rows.Length / 2)..];
                }

                rows = others;
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether the error is caused by a row itself, rather than by the cluster's address, the token or a temporary
    /// condition. If the token may enqueue to the queue, a missing permission concerns a row, for example its dependency.
    /// </summary>
    private async Task<bool> IsPermanentAsync(RaftQueueException rejection, string queue, CancellationToken cancellationToken) =>
        rejection.Code switch
        {
            "invalid_request" or "payload_too_large" or "job_not_found" or "unique_conflict" or "idempotency_conflict" => true,
            "forbidden" => (await client.GetSessionAsync(cancellationToken).ConfigureAwait(false)).Allows(
                TokenRole.Enqueue,
                queue
            ),
            _ => false,
        };

    private static void MarkRejectedRows(OutboxRow[] rows, RaftQueueException rejection)
    {
        foreach (RequestError error in rejection.Errors)
        {
            // The pointer locates the invalid field. For example, /jobs/3/delayMs refers to the row at index 3.
            string[] segments = error.Pointer.Split('/', 4);
            if (
                segments.Length < 3
                || segments[1] != "jobs"
                || !int.TryParse(segments[2], NumberStyles.None, CultureInfo.InvariantCulture, out int i)
                || i >= rows.Length
            )
                continue;
            rows[i].RejectionReason ??= segments.Length == 4 ? $"{segments[3]}: {error.Detail}" : error.Detail;
        }

        if (rows.Length == 1)
            rows[0].RejectionReason ??= rejection.Message;
    }

    private static byte[] ToBatch(OutboxRow[] rows)
    {
        using var batch = new MemoryStream(rows.Sum(row => row.Json.Length + 1) + 16);
        batch.Write("""{"jobs":["""u8);
        for (int i = 0; i < rows.Length; i++)
        {
            if (i > 0)
                batch.WriteByte((byte)',');
            batch.Write(rows[i].Json);
        }

        batch.Write("]}"u8);
        return batch.ToArray();
    }
}
