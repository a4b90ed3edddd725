using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /v1/jobs/{id}/logs</c>.</summary>
internal static class JobLogEndpoint
{
    public static async Task<Problem?> GetAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        ReadConsistency consistency = query.Consistency();
        if (query.End() is { } error)
            return error;
        if (!JobEndpoints.TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        (ReadOutcome read, ReadOnlyMemory<byte> log) = await context.Services.Logs.ReadAsync(context.Caller, id, consistency);
        if (context.MarkRead(read) is { } undecided)
            return undecided;
        if (!read.Found)
            return Outcomes.Rejected(ResultCode.JobNotFound);
        return await context.WriteAsync(StatusCodes.Status200OK, log, static (reply, found) => TryWrite(reply, found.Span));
    }

    private static bool TryWrite(ReplyWriter reply, ReadOnlySpan<byte> encoded)
    {
        if (!JobLogView.TryRead(encoded, out JobLogView log))
            return false;
        reply.BeginObject();
        reply.BeginArray("logs"u8);
        foreach (LogLine line in new LogLines(log.Lines))
        {
            reply.BeginObject();
            reply.Member("attempt"u8, line.Attempt);
            reply.Name("at"u8);
            reply.Time(line.AtMs ?? 0);
            reply.Member("level"u8, line.Level.IsEmpty ? "info"u8 : line.Level);
            reply.Member("message"u8, line.Message);
            reply.EndObject();
        }

        reply.EndArray();
        if (log.Dropped > 0)
            reply.Member("dropped"u8, log.Dropped);
        reply.EndObject();
        return true;
    }
}
