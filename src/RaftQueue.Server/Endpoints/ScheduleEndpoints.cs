using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>/v1/schedules</c>: lists, reads, sets, deletes, pauses, resumes and runs recurring schedules.</summary>
internal static class ScheduleEndpoints
{
    private static readonly NameListing Listing = new(
        "schedules",
        new NamedRows(static (store, after, limit, maxBytes, into) => store.WriteSchedules(after, limit, maxBytes, into)),
        static (ReplyWriter reply, ShardId shard, scoped ref MessagePackReader row, long _) =>
            ScheduleReplies.TryWrite(reply, shard, ref row)
    );

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/schedules", server.Handle(WorkLane.NewWork, Listing.ListAsync));
        routes.MapGetAndHead("/v1/schedules/{name}", server.Handle(WorkLane.NewWork, GetAsync));
        routes.MapPut("/v1/schedules/{name}", server.Handle(WorkLane.NewWork, PutAsync));
        routes.MapDelete("/v1/schedules/{name}", server.Handle(WorkLane.Finishing, DeleteAsync));
        routes.MapPost(
            "/v1/schedules/{name}/pause",
            server.Handle(WorkLane.Finishing, context => ControlAsync(context, CommandType.PauseSchedule))
        );
        routes.MapPost(
            "/v1/schedules/{name}/resume",
            server.Handle(WorkLane.NewWork, context => ControlAsync(context, CommandType.ResumeSchedule))
        );
        routes.MapPost(
            "/v1/schedules/{name}/run",
            server.Handle(WorkLane.NewWork, context => ControlAsync(context, CommandType.RunSchedule))
        );
    }

    private static Problem NotFound => Outcomes.Refused(ResultCode.ScheduleNotFound)!;

    private static byte[] NameOf(RequestContext context) =>
        Encoding.UTF8.GetBytes(context.Http.Request.RouteValues["name"] as string ?? "");

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.TryReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        byte[] name = NameOf(context);
        ReadOutcome[] reads = await context.Server.Schedules.ReadAsync(name, consistency).ConfigureAwait(false);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        int found = Array.FindIndex(reads, read => read.Found);
        if (found < 0)
            return NotFound;
        return await Listing.WriteAsync(context, reads[found]).ConfigureAwait(false);
    }

    private static async Task<Problem?> PutAsync(RequestContext context)
    {
        if (await context.ReceiveAsync().ConfigureAwait(false) is { } receiveError)
            return receiveError;
        byte[] name = NameOf(context);
        if (!QueueName.IsValid(name))
            return Problem.Invalid($"{LeaseRequest.NameRule}; the same applies to a schedule's name.");
        var request = new ScheduleRequest(context.Server.Limits, context.Scratch, name);
        if (context.Parse(request) is { } invalid)
            return invalid;
        byte[] command = context.Scratch.Command.WrittenSpan.ToArray();
        context.ReleaseScratch();
        ShardOutcomes outcomes = await context.Server.Schedules.PutAsync(name, request.Queue, command).ConfigureAwait(false);
        if (Outcomes.Refused(outcomes) is { } refused)
            return refused;
        context.MarkDecided(outcomes.Decided);
        bool isMoved = outcomes.AppliedCount > 1;
        int status = !isMoved && NameListing.IsCreated(outcomes.Overall) ? StatusCodes.Status201Created : StatusCodes.Status200OK;
        return await Listing.WriteAsync(context, status, outcomes.Overall).ConfigureAwait(false);
    }

    private static async Task<Problem?> DeleteAsync(RequestContext context)
    {
        if (context.RefuseQuery() is { } unknown)
            return unknown;
        byte[] name = NameOf(context);
        if (!QueueName.IsValid(name))
            return NotFound;
        ShardOutcomes outcomes = await context.Server.Schedules.DeleteAsync(name).ConfigureAwait(false);
        context.MarkDecided(outcomes.Decided);
        if (Outcomes.Refused(outcomes) is { } refused)
            return refused;
        context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    private static async Task<Problem?> ControlAsync(RequestContext context, CommandType type)
    {
        if (await context.ReceiveNoFieldsAsync().ConfigureAwait(false) is { } receiveError)
            return receiveError;
        if (context.TryReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        byte[] name = NameOf(context);
        if (!QueueName.IsValid(name))
            return NotFound;
        context.ReleaseScratch();
        CommandOutcome outcome = await context.Server.Schedules.ControlAsync(type, name, key).ConfigureAwait(false);
        if (Outcomes.Undecided(outcome) is { } undecided)
            return undecided;
        context.MarkDecided(outcome);
        if (Outcomes.Refused(outcome.Code) is { } refused)
            return refused;
        return type == CommandType.RunSchedule
            ? await EnqueueEndpoint.WriteAsync(context, isSingle: true, outcome).ConfigureAwait(false)
            : await Listing.WriteAsync(context, StatusCodes.Status200OK, outcome).ConfigureAwait(false);
    }
}
