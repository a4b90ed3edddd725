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

/// <summary><c>GET /v1/jobs</c>: the matching jobs, oldest first, or newest first with <c>?order=newest</c>.</summary>
internal static class JobListing
{
    public static async Task<Problem?> ListAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        int limit = query.Limit();
        ReadConsistency consistency = query.Consistency();
        bool newestFirst = query.OneOf("order", "oldest", "newest") == "newest";
        var after = new JobListCursor(ReadCursor(query) ?? (newestFirst ? JobPosition.End : default), newestFirst);
        JobFields? fields = ReadFields(query);
        var criteria = new JobFilterReader(context.Server.Limits, context.Scratch);
        ReadCriteria(query, criteria, JobFilterReader.Names);
        if (query.End() is { } queryError)
            return queryError;
        var jobQuery = new JobQuery(criteria.Encode(), criteria.Queue, fields?.Parts ?? (JobParts.All & ~JobParts.Dependencies));
        context.ReleaseScratch();
        JobLists lists = context.Services.Lists;
        if (context.MarkRead(await lists.CatchUpAsync(context.Caller, jobQuery, consistency)) is { } undecided)
            return undecided;
        JobPage? page = await lists.ReadAsync(context.Caller, jobQuery, after, limit, context.Http.RequestAborted);
        if (page is null)
            return Outcomes.WithoutState;
        return await context.WriteAsync(StatusCodes.Status200OK, (context.Caller, page, fields), TryWrite);
    }

    public static void ReadCriteria(QueryParameters query, JobFilterReader criteria, IEnumerable<string> names)
    {
        foreach (string name in names)
        {
            IEnumerable<string> values =
                name is "state" or "tag" ? query.Values(name)
                : query.Text(name) is { } one ? [one]
                : [];
            foreach (string text in values)
            {
                if (criteria.Add(name, Encoding.UTF8.GetBytes(text)) is { } error)
                    query.Errors.AddAt($"?{name}", error);
            }
        }
    }

    private static JobFields? ReadFields(QueryParameters query)
    {
        if (query.Text("fields") is not { } text)
            return null;
        if (JobFields.TryParse(text, out JobFields fields) is { } error)
            query.Errors.AddAt("?fields", error);
        return fields;
    }

    private static bool TryWrite(ReplyWriter reply, (Caller Caller, JobPage Page, JobFields? Fields) list)
    {
        (Caller caller, JobPage page, JobFields? fields) = list;
        reply.BeginObject();
        reply.BeginArray("jobs"u8);
        foreach ((ShardId shard, ReadOnlyMemory<byte> jobs) in page.Parts)
        {
            for (int start = 0; start < jobs.Length; )
            {
                var body = new MessagePackReader(jobs.Span[start..]);
                if (!JobReplies.TryWriteJob(reply, caller, shard, ref body, fields))
                    return false;
                start += body.Position;
            }
        }

        reply.EndArray();
        if (page.Next is { } next)
            reply.Member("next"u8, next.ToString());
        reply.EndObject();
        return true;
    }

    private static JobPosition? ReadCursor(QueryParameters query)
    {
        if (query.Text("cursor") is not { } text)
            return null;
        if (JobPosition.TryParse(text, out JobPosition place))
            return place;
        query.Errors.AddAt("?cursor", "Is not a valid cursor for this listing.");
        return null;
    }
}
