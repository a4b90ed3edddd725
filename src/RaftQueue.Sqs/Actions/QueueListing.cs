using System.Text;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>Lists queue names from this node's local state.</summary>
internal static class QueueListing
{
    private const int PageRows = 1000;

    /// <summary>
    /// Lists queues. Without <c>MaxResults</c> it returns all of them, because most clients never request a second page.
    /// </summary>
    public static async Task<Action<ReplyWriter>> ListAsync(ActionContext context)
    {
        string prefix = context.Fields.Text("QueueNamePrefix") ?? "";
        int maxResults = (int)(context.Fields.Number("MaxResults", 1, PageRows) ?? int.MaxValue - 1);
        string after = context.Fields.Text("NextToken") ?? "";
        var names = new List<string>();
        for (bool hasMore = true; hasMore && names.Count <= maxResults; )
        {
            (IReadOnlyList<NamedRows.Row> rows, hasMore) = await ReadAsync(context, after);
            names.AddRange(rows.Select(static row => row.Name).Where(name => name.StartsWith(prefix, StringComparison.Ordinal)));
            if (rows.Count > 0)
                after = rows[^1].Name;
        }

        string? next = names.Count > maxResults ? names[maxResults - 1] : null;
        return reply =>
        {
            reply.Texts(
                "QueueUrls",
                "QueueUrl",
                names.Take(maxResults).Select(name => QueueAddress.Of(context.Request.BaseAddress, name))
            );
            reply.TextIfAny("NextToken", next);
        };
    }

    /// <summary>Returns the queues that use the given queue as their dead-letter queue.</summary>
    public static async Task<IReadOnlyList<string>> SourcesOfAsync(ActionContext context, byte[] deadLetterQueue)
    {
        var sources = new List<string>();
        string after = "";
        for (bool hasMore = true; hasMore; )
        {
            (IReadOnlyList<NamedRows.Row> rows, hasMore) = await ReadAsync(context, after);
            sources.AddRange(
                rows.Where(row =>
                        QueueState.Read([], row.Encoded.Span).Settings.DeadLetterQueue.AsSpan().SequenceEqual(deadLetterQueue)
                    )
                    .Select(static row => row.Name)
            );
            if (rows.Count > 0)
                after = rows[^1].Name;
        }

        return sources;
    }

    private static async Task<(IReadOnlyList<NamedRows.Row> Rows, bool HasMore)> ReadAsync(ActionContext context, string after)
    {
        ReadOutcome[] reads = await context.Cluster.Services.Queues.ListAsync(
            context.Caller,
            ReadConsistency.Stale,
            Encoding.UTF8.GetBytes(after),
            PageRows
        );
        if (Array.Exists(reads, static read => !read.Decided))
            throw new SqsException(SqsError.Unavailable("This node has no state yet."));
        return NamedRows.Merge(reads, PageRows);
    }
}
