using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>Writes one encoded queue, schedule or limit to a response. Returns false if it cannot be decoded.</summary>
internal delegate bool TryWriteRow(ReplyWriter reply, Caller caller, ShardId shard, scoped ref MessagePackReader row, long nowMs);

/// <summary>Reads each shard's first rows after a name.</summary>
internal delegate Task<ReadOutcome[]> ReadRows(RequestContext context, ReadConsistency consistency, byte[] after, int limit);

/// <summary>
/// Writes responses for named resources (queues, schedules and limits), either as a listing ordered by name or as a single row. A
/// cursor encodes the last name on the page, so it is valid on any node.
/// </summary>
/// <remarks><c>combine</c> merges rows that have the same name in several shards.</remarks>
internal sealed class NameListing(
    string member,
    Func<QueryParameters, ReadRows> readFilter,
    TryWriteRow tryWriteRow,
    Func<ReadOutcome[], ReadOutcome[]>? combine = null
)
{
    private readonly byte[] _member = Encoding.UTF8.GetBytes(member);

    /// <summary>Creates a listing that has no filter.</summary>
    public NameListing(
        string member,
        ReadRows readRows,
        TryWriteRow tryWriteRow,
        Func<ReadOutcome[], ReadOutcome[]>? combine = null
    )
        : this(member, _ => readRows, tryWriteRow, combine) { }

    /// <summary>Whether pages are sent as <see cref="CompressedReplies"/>, so their rows must not contain secrets.</summary>
    public bool IsCompressed { get; init; }

    public Task<Problem?> ListAsync(RequestContext context) => ListAsync(context, new QueryParameters(context.Http.Request));

    public async Task<Problem?> ListAsync(RequestContext context, QueryParameters query)
    {
        int limit = query.Limit();
        byte[] after = ReadCursor(query);
        ReadConsistency consistency = query.Consistency();
        ReadRows readRows = readFilter(query);
        if (query.End() is { } error)
            return error;
        ReadOutcome[] reads = await readRows(context, consistency, after, limit);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        (IReadOnlyList<NamedRows.Row> page, bool hasMore) = NamedRows.Merge(combine?.Invoke(reads) ?? reads, limit);
        return IsCompressed
            ? await context.WriteCompressedAsync(context.Server.Clock.WallUnixMs, TryWritePage)
            : await context.WriteAsync(StatusCodes.Status200OK, context.Server.Clock.WallUnixMs, TryWritePage);

        bool TryWritePage(ReplyWriter reply, long nowMs)
        {
            reply.BeginObject();
            reply.BeginArray(_member);
            foreach (NamedRows.Row row in page)
            {
                var body = new MessagePackReader(row.Encoded.Span);
                if (!tryWriteRow(reply, context.Caller, row.Shard, ref body, nowMs))
                    return false;
            }

            reply.EndArray();
            if (hasMore)
                reply.Member("next"u8, Base64Url.EncodeToString(Encoding.UTF8.GetBytes(page[^1].Name)));
            reply.EndObject();
            return true;
        }
    }

    /// <summary>Responds with the single resource that a read returned.</summary>
    public Task<Problem?> WriteAsync(RequestContext context, ReadOutcome read) =>
        context.WriteAsync(StatusCodes.Status200OK, context.Server.Clock.WallUnixMs, (reply, nowMs) =>
        {
            var row = new MessagePackReader(read.Result.Span);
            return tryWriteRow(reply, context.Caller, read.Shard, ref row, nowMs);
        });

    /// <summary>Responds with the resource that a command created or changed.</summary>
    public Task<Problem?> WriteAsync(RequestContext context, int status, ResourceOutcome result) =>
        context.WriteAsync(status, context.Server.Clock.WallUnixMs, (reply, nowMs) =>
        {
            MessagePackReader row = result.OpenView();
            return tryWriteRow(reply, context.Caller, result.Outcome.Shard, ref row, nowMs);
        });

    public static byte[] ReadCursor(QueryParameters query)
    {
        if (query.Text("cursor") is not { } text)
            return [];
        byte[] buffer = new byte[Base64Url.GetMaxDecodedLength(text.Length)];
        // Use the overload that returns a status, because TryDecodeFromChars throws on invalid base64url.
        OperationStatus status = Base64Url.DecodeFromChars(text, buffer, out _, out int length);
        if (status == OperationStatus.Done && QueuePatterns.IsValidPattern(buffer.AsSpan(0, length)))
            return buffer[..length];
        query.Errors.AddAt("?cursor", "Is not a valid cursor for this listing.");
        return [];
    }
}
