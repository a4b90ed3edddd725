using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>GET /v1/jobs/count</c>: the number of jobs that match a filter, or that a bulk change would select.</summary>
internal static class JobCountEndpoint
{
    public static async Task<Problem?> GetAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        ReadConsistency consistency = query.Consistency();
        CountCursor? cursor = ReadCursor(query, context.Server.Shards);
        var criteria = new JobFilterReader(context.Server.Limits, context.Scratch);
        JobListing.ReadCriteria(query, criteria, JobFilterReader.Names);
        byte[] holdsLimit = JobListing.ReadHeldLimit(query);
        BulkAction? action = ReadAction(query, criteria, holdsLimit);
        if ((query.End() ?? await JobListing.RequireVersionAsync(context, criteria)) is { } error)
            return error;
        var jobs = new JobQuery(criteria.Encode(), criteria.Queue, default)
        {
            HoldsLimit = holdsLimit,
            Tree = criteria.Tree,
            FindsExternalByKey = !context.Caller.Has(Roles.Read),
        };
        bool looksUpKey = !criteria.ToFilter().UniqueKey.IsEmpty && cursor is null;
        context.ReleaseScratch();
        if (context.MarkRead(await context.Services.Lists.CatchUpAsync(context.Caller, jobs, consistency)) is { } undecided)
            return undecided;
        CountPage? page = await context.Services.Counter.CountAsync(
            context.Caller,
            jobs,
            action,
            cursor,
            context.Http.RequestAborted
        );
        if (page is null)
            return Outcomes.WithoutState;
        if (looksUpKey && context.Services.IsStray && page is { Count: 0, Next: null })
            return Outcomes.Stray;
        return await context.WriteAsync(
            StatusCodes.Status200OK,
            new JsonObject
            {
                ["count"] = page.Count,
                ["next"] = page.Next?.ToString(),
                ["searchedPercent"] = page.Next is null ? null : (long?)(100 * page.Progress),
                ["countedAt"] = JsonReply.Time(page.CountedAtMs),
            }
        );
    }

    private static CountCursor? ReadCursor(QueryParameters query, int shards)
    {
        if (query.Text("cursor") is not { } text)
            return null;
        CountCursor? cursor = CountCursor.Parse(text, shards);
        if (cursor is null)
            query.Errors.AddAt("?cursor", "Is not a valid cursor for a count.");
        return cursor;
    }

    /// <summary>Reads the action, and rejects the filters that a bulk change with this action rejects.</summary>
    private static BulkAction? ReadAction(QueryParameters query, JobFilterReader criteria, byte[] holdsLimit)
    {
        if (query.Text("action") is not { } text)
            return null;
        int index = BulkScopes.Actions.Find(Encoding.UTF8.GetBytes(text));
        if (index < 0)
            query.Errors.AddAt("?action", $"Must be one of {BulkScopes.Actions}.");
        if (query.Errors.Any)
            return null;
        BulkAction action = criteria.Resolve(BulkScopes.ActionAt(index), out string? contradiction);
        if (contradiction is not null)
            query.Errors.AddAt("?action", contradiction);
        if (criteria.Tree is not null && action != BulkAction.Cancel)
            query.Errors.AddAt("?tree", BulkScopes.TreeNeedsCancel);
        if (holdsLimit.Length > 0)
            query.Errors.AddAt("?holdsLimit", "Is not allowed with an action, because bulk changes do not accept it.");
        return action;
    }
}
