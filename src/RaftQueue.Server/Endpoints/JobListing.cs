using System.Text;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /v1/jobs</c>: the matching jobs, oldest first, newest first or in the order of their states.</summary>
internal static class JobListing
{
    private const char ScanSeparator = '_';
    private const string InvalidCursor = "Is not a valid cursor for this listing.";
    private const string LostCursor =
        "Has expired: its job has changed, and the node has since restarted or applied many changes. Start the listing again.";

    public static async Task<Problem?> ListAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        int limit = query.Limit();
        ReadConsistency consistency = query.Consistency();
        string order = query.OneOf("order", "oldest", "newest", "state");
        WalkCursor? walk = order == "state" ? ReadWalkCursor(query) : null;
        JobListCursor after = walk is null ? ReadCursor(query, newestFirst: order == "newest") : default;
        JobFields? fields = ReadFields(query);
        var criteria = new JobFilterReader(context.Server.Limits, context.Scratch);
        ReadCriteria(query, criteria, JobFilterReader.Names);
        byte[] holdsLimit = ReadHeldLimit(query);
        if (walk is not null && criteria.Tree is not null)
            query.Errors.AddAt("?order", "Must be oldest or newest if the filter has a tree.");
        if (query.End() is { } queryError)
            return queryError;
        if (await RequireVersionAsync(context, criteria) is { } tooOld)
            return tooOld;
        var jobQuery = new JobQuery(criteria.Encode(), criteria.Queue, fields?.Parts ?? (JobParts.All & ~JobParts.Dependencies))
        {
            HoldsLimit = holdsLimit,
            Tree = criteria.Tree,
            FindsExternalByKey = !context.Caller.Has(Roles.Read),
        };
        bool looksUpKey = !criteria.ToFilter().UniqueKey.IsEmpty && !context.Http.Request.Query.ContainsKey("cursor");
        context.ReleaseScratch();
        JobLists lists = context.Services.Lists;
        if (context.MarkRead(await lists.CatchUpAsync(context.Caller, jobQuery, consistency)) is { } undecided)
            return undecided;
        Listed? page;
        if (walk is { } from)
        {
            WalkPage? walked = await lists.WalkAsync(context.Caller, jobQuery, from, limit, context.Http.RequestAborted);
            if (walked is { IsLost: true })
            {
                query.Errors.AddAt("?cursor", LostCursor);
                return query.End();
            }

            page = walked is null ? null : new Listed(walked.Parts, walked.Next?.ToString(), Progress: null);
        }
        else
        {
            JobPage? read = await lists.ReadAsync(context.Caller, jobQuery, after, limit, context.Http.RequestAborted);
            string? next = read?.Progress is null ? read?.Next?.ToString() : $"{read.Next}{ScanSeparator}{after.ScanId:N}";
            page = read is null ? null : new Listed(read.Parts, next, read.Progress);
        }

        if (page is null)
            return Outcomes.WithoutState;
        if (looksUpKey && context.Services.IsStray && page.Next is null && page.Parts.All(static part => part.Jobs.IsEmpty))
            return Outcomes.Stray;
        return await context.WriteAsync(StatusCodes.Status200OK, (context.Caller, page, fields), TryWrite);
    }

    public static void ReadCriteria(QueryParameters query, JobFilterReader criteria, IEnumerable<string> names)
    {
        foreach (string name in names)
        {
            IEnumerable<string> values =
                JobFilterReader.IsRepeatable(name) ? query.Values(name)
                : query.Text(name) is { } one ? [one]
                : [];
            foreach (string text in values)
            {
                if (criteria.Add(name, Encoding.UTF8.GetBytes(text)) is { } error)
                    query.Errors.AddAt($"?{name}", error);
            }
        }
    }

    public static async Task<Problem?> RequireVersionAsync(RequestContext context, JobFilterReader criteria) =>
        criteria.GatedCriterion is var (name, version)
            ? await ClusterVersionCheck.RequireAsync(context, version, $"The filter \"{name}\"")
            : null;

    public static byte[] ReadHeldLimit(QueryParameters query)
    {
        if (query.Text("holdsLimit") is not { } text)
            return [];
        byte[] name = Encoding.UTF8.GetBytes(text);
        if (!LimitName.IsValidSettingName(name))
            query.Errors.AddAt("?holdsLimit", "Must be the name of a limit, or a prefix followed by *.");
        return name;
    }

    private static JobFields? ReadFields(QueryParameters query)
    {
        if (query.Text("fields") is not { } text)
            return null;
        if (JobFields.TryParse(text, out JobFields fields) is { } error)
            query.Errors.AddAt("?fields", error);
        return fields;
    }

    private static bool TryWrite(ReplyWriter reply, (Caller Caller, Listed Page, JobFields? Fields) list)
    {
        (Caller caller, Listed page, JobFields? fields) = list;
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
            reply.Member("next"u8, next);
        if (page.Progress is { } progress)
            reply.Member("searchedPercent"u8, (long)(100 * progress));
        reply.EndObject();
        return true;
    }

    /// <summary>Reads a position, which is followed by the id of a scan if the previous page ended during that scan.</summary>
    private static JobListCursor ReadCursor(QueryParameters query, bool newestFirst)
    {
        JobPosition position = newestFirst ? JobPosition.End : default;
        var scanId = Guid.NewGuid();
        if (
            query.Text("cursor")?.Split(ScanSeparator, 2) is { } parts
            && !(
                JobPosition.TryParse(parts[0], out position)
                && (parts.Length == 1 || Guid.TryParseExact(parts[1], "N", out scanId))
            )
        )
            query.Errors.AddAt("?cursor", InvalidCursor);
        return new JobListCursor(position, newestFirst, scanId);
    }

    private static WalkCursor ReadWalkCursor(QueryParameters query)
    {
        WalkCursor cursor = default;
        if (query.Text("cursor") is { } text && !WalkCursor.TryParse(text, out cursor))
            query.Errors.AddAt("?cursor", InvalidCursor);
        return cursor;
    }

    private sealed record Listed(IReadOnlyList<(ShardId Shard, ReadOnlyMemory<byte> Jobs)> Parts, string? Next, double? Progress);
}
