using System.Text;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>The actions that list queues.</summary>
internal static class QueueListing
{
    private const int PageRows = 1000;
    private const int MaxConcurrentChanges = 64;

    /// <summary>How long ListQueues waits for a leader before it uses this node's local state.</summary>
    private static readonly TimeSpan LeaderWait = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Lists queues and makes them permanent. That requires a leader, so without one only the queues that are already permanent
    /// are listed. The action does not fail in that case, because Celery calls it on startup and exits on an error.
    /// </summary>
    /// <remarks>
    /// Without a prefix, the caller has shown no interest in a temporary queue, so it is omitted instead of kept forever. Celery
    /// then lists again with its queue's name as the prefix.
    /// </remarks>
    public static async Task<Action<ReplyWriter>> ListAsync(ActionContext context)
    {
        string prefix = context.Fields.Text("QueueNamePrefix") ?? "";
        bool isCurrent = await TryBrieflyAsync(context, static brief =>
            brief.Cluster.Requests.TryCatchUpAsync(brief.Caller, brief.CallerGone)
        );
        bool listsTemporary = isCurrent && (prefix.Length > 0 || !QueueActions.MakesPermanent(context.Caller));
        (List<QueueState> queues, string? next) = await ReadPageAsync(context, queue =>
            queue.Name.StartsWith(prefix, StringComparison.Ordinal) && (listsTemporary || queue.IsPermanent)
        );
        QueueState[] implicitQueues = [.. queues.Where(static queue => !queue.IsPermanent)];
        int permanentCount = 0;
        foreach (QueueState[] chunk in implicitQueues.Chunk(MaxConcurrentChanges))
        {
            if (!await TryBrieflyAsync(context, brief => TryMakePermanentAsync(brief, chunk)))
                break;
            permanentCount += chunk.Length;
        }

        queues = [.. queues.Except(implicitQueues.Skip(permanentCount))];
        return WritePage(context, "QueueUrls", queues, next);
    }

    public static async Task<Action<ReplyWriter>> ListSourcesAsync(ActionContext context)
    {
        byte[] deadLetterQueue = context.Queue();
        await CatchUpAsync(context);
        await QueueActions.RequireAsync(context, deadLetterQueue);
        (List<QueueState> queues, string? next) = await ReadPageAsync(context, queue => IsSourceOf(queue, deadLetterQueue));
        return WritePage(context, "queueUrls", queues, next);
    }

    /// <summary>Returns the queues that use the given queue as their dead-letter queue.</summary>
    public static async Task<IReadOnlyList<string>> SourcesOfAsync(ActionContext context, byte[] deadLetterQueue) =>
        [.. (await ReadAllAsync(context)).Where(queue => IsSourceOf(queue, deadLetterQueue)).Select(static queue => queue.Name)];

    /// <summary>Returns all queues, including every change that completed before the call.</summary>
    public static async Task<IReadOnlyList<QueueState>> ReadAllAsync(ActionContext context)
    {
        await CatchUpAsync(context);
        return await ReadAsync(context, after: "", static _ => true, int.MaxValue);
    }

    private static bool IsSourceOf(QueueState queue, byte[] deadLetterQueue) =>
        queue.Settings.DeadLetterQueue.AsSpan().SequenceEqual(deadLetterQueue);

    private static async Task CatchUpAsync(ActionContext context)
    {
        if (!await context.Cluster.Requests.TryCatchUpAsync(context.Caller, context.CallerGone))
            throw new SqsException(SqsError.NoLeader);
    }

    private static async Task<bool> TryMakePermanentAsync(ActionContext context, QueueState[] queues)
    {
        try
        {
            await Task.WhenAll(queues.Select(queue => QueueActions.MakePermanentAsync(context, queue)));
            return true;
        }
        catch (SqsException)
        {
            // The caller omits these queues from the listing, which must not fail.
            return false;
        }
    }

    /// <summary>Runs a step that needs a leader. Returns false if it fails or exceeds <see cref="LeaderWait"/>.</summary>
    private static async Task<bool> TryBrieflyAsync(ActionContext context, Func<ActionContext, Task<bool>> step)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.CallerGone);
        timeout.CancelAfter(LeaderWait);
        try
        {
            return await step(context with { CallerGone = timeout.Token }).WaitAsync(timeout.Token);
        }
        catch (OperationCanceledException) when (!context.CallerGone.IsCancellationRequested)
        {
            return false;
        }
    }

    private static Action<ReplyWriter> WritePage(ActionContext context, string field, List<QueueState> queues, string? next) =>
        reply =>
        {
            reply.Texts(field, "QueueUrl", queues.Select(queue => QueueAddress.Of(context.Request.BaseAddress, queue.Name)));
            reply.TextIfAny("NextToken", next);
        };

    /// <summary>
    /// Reads the requested page of matching queues. Without <c>MaxResults</c> it contains all of them, because most clients never
    /// request a second page.
    /// </summary>
    private static async Task<(List<QueueState> Queues, string? Next)> ReadPageAsync(
        ActionContext context,
        Func<QueueState, bool> matches
    )
    {
        int maxResults = (int)(context.Fields.Number("MaxResults", 1, PageRows) ?? int.MaxValue - 1);
        List<QueueState> queues = await ReadAsync(context, context.Fields.Text("NextToken") ?? "", matches, maxResults + 1);
        return queues.Count > maxResults ? (queues[..maxResults], queues[maxResults - 1].Name) : (queues, null);
    }

    /// <summary>Reads matching queues from this node's state until it has at least <paramref name="count"/> of them.</summary>
    private static async Task<List<QueueState>> ReadAsync(
        ActionContext context,
        string after,
        Func<QueueState, bool> matches,
        int count
    )
    {
        var queues = new List<QueueState>();
        for (bool hasMore = true; hasMore && queues.Count < count; )
        {
            ReadOutcome[] reads = await context.Cluster.Services.Queues.ListAsync(
                context.Caller,
                ReadConsistency.Stale,
                Encoding.UTF8.GetBytes(after),
                PageRows
            );
            if (Array.Exists(reads, static read => !read.Decided))
                throw new SqsException(SqsError.Unavailable("This node has no state yet."));
            (IReadOnlyList<NamedRows.Row> rows, hasMore) = NamedRows.Merge(reads, PageRows);
            queues.AddRange(
                rows.Select(static row => QueueState.Read(Encoding.ASCII.GetBytes(row.Name), row.Encoded.Span)).Where(matches)
            );
            if (rows.Count > 0)
                after = rows[^1].Name;
        }

        return queues;
    }
}
