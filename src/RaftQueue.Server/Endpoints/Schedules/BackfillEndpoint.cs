using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>POST /v1/schedules/{name}/backfill</c>.</summary>
internal static class BackfillEndpoint
{
    private static readonly Problem KeyDropsOccurrence = new(
        ProblemCode.UniqueConflict,
        "The job's unique key would drop an occurrence, so none was enqueued. Backfill one occurrence at a time, "
            + "each when no other job holds the key."
    );

    public static async Task<Problem?> PostAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        var request = new BackfillRequest(context.Scratch, context.Server.Clock.WallUnixMs);
        if (context.Parse(request) is { } invalid)
            return invalid;
        if (await ScheduleEndpoints.RequireVersionAsync(context, "A backfill") is { } tooOld)
            return tooOld;
        return await ScheduleEndpoints.ChangeAsync(context, write =>
            context.RespondAsync(
                context.Services.Schedules.BackfillAsync(context.Caller, write, request.FromMs, request.ToMs, request.IsDryRun),
                WriteAsync,
                static code => code == ResultCode.UniqueConflict ? KeyDropsOccurrence : null
            )
        );
    }

    private static async Task<Problem?> WriteAsync(RequestContext context, BackfillOutcome result) =>
        result.Error is { } error
            ? Problem.Invalid(error)
            : await context.WriteAsync(
                result.Planned is null ? StatusCodes.Status201Created : StatusCodes.Status200OK,
                result,
                ScheduleReplies.TryWriteBackfill
            );
}
