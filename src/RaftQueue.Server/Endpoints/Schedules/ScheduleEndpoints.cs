using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;
using RaftQueue.Server.Administration;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>/v1/schedules</c>: lists, reads, sets, deletes, pauses, resumes and runs recurring schedules.</summary>
internal static class ScheduleEndpoints
{
    private static readonly NameListing Listing = new("schedules", ReadFilter, ScheduleReplies.TryWrite);

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapGetAndHead("/v1/schedules", server.Handle(AccessPolicy.Read, WorkLane.NewWork, Listing.ListAsync));
        routes.MapGetAndHead("/v1/schedules/{name}", server.Handle(AccessPolicy.Read, WorkLane.NewWork, GetAsync));
        ScheduleService schedules = server.Services.Schedules;
        MapWrite(HttpMethods.Put, "", WorkLane.NewWork, PutAsync);
        MapWrite(HttpMethods.Delete, "", WorkLane.Finishing, DeleteAsync);
        MapWrite(HttpMethods.Post, "/pause", WorkLane.Finishing, context =>
            ControlAsync(context, schedules.PauseAsync, WriteAsync)
        );
        MapWrite(HttpMethods.Post, "/resume", WorkLane.NewWork, context =>
            ControlAsync(context, schedules.ResumeAsync, WriteAsync)
        );
        MapWrite(HttpMethods.Post, "/run", WorkLane.NewWork, context =>
            ControlAsync(context, schedules.RunAsync, EnqueueEndpoint.WriteAsync)
        );
        MapWrite(HttpMethods.Post, "/backfill", WorkLane.NewWork, BackfillEndpoint.PostAsync);

        void MapWrite(string method, string action, WorkLane lane, Func<RequestContext, Task<Problem?>> handler) =>
            routes
                .MapMethods($"/v1/schedules/{{name}}{action}", [method], server.Handle(AccessPolicy.Operate, lane, handler))
                .WithMetadata(Preconditions.IfMatchOrNoneMatch);
    }

    /// <summary>Runs a write whose body has been received, with its name, idempotency key and condition.</summary>
    internal static async Task<Problem?> ChangeAsync(RequestContext context, Func<ScheduleWrite, Task<Problem?>> change)
    {
        if (context.ReadKey(out IdempotencyKey? key) is { } keyError)
            return keyError;
        if (EntityTags.ReadCondition(context.Http.Request, out WriteCondition condition) is { } invalid)
            return invalid;
        byte[] name = NameOf(context);
        if (!QueueName.IsValid(name))
            return NotFound;
        if (!condition.IsNone && await RequireVersionAsync(context, "A conditional write of a schedule") is { } tooOld)
            return tooOld;
        Problem? problem = await change(new ScheduleWrite(name, key, condition));
        return problem?.Code == ProblemCode.VersionMismatch ? EntityTags.Mismatch(condition, "schedule") : problem;
    }

    internal static Task<Problem?> RequireVersionAsync(RequestContext context, string feature) =>
        ClusterVersionCheck.RequireAsync(context, VersionGates.SafeDefaultsVersion, feature);

    private static ReadRows ReadFilter(QueryParameters query)
    {
        (byte[] prefix, byte[] queue) = (ReadName(query, "prefix"), ReadName(query, "queue"));
        return (context, consistency, after, limit) =>
            context.Services.Schedules.ListAsync(context.Caller, consistency, after, limit, prefix, queue);
    }

    /// <summary>Reads an optional parameter that is a name or the beginning of one.</summary>
    internal static byte[] ReadName(QueryParameters query, string parameter)
    {
        if (query.Text(parameter) is not { } text)
            return [];
        byte[] name = Encoding.UTF8.GetBytes(text);
        if (!QueueName.IsValid(name))
            query.Errors.AddAt($"?{parameter}", $"Must have {LeaseRequest.NameCharacters}.");
        return name;
    }

    private static Problem NotFound => Outcomes.Rejected(ResultCode.ScheduleNotFound)!;

    private static byte[] NameOf(RequestContext context) =>
        Encoding.UTF8.GetBytes(context.Http.Request.RouteValues["name"] as string ?? "");

    private static async Task<Problem?> GetAsync(RequestContext context)
    {
        if (context.ReadConsistency(out ReadConsistency consistency) is { } error)
            return error;
        byte[] name = NameOf(context);
        ReadOutcome[] reads = await context.Services.Schedules.ReadAsync(context.Caller, name, consistency);
        if (context.MarkRead(reads) is { } undecided)
            return undecided;
        int found = Array.FindIndex(reads, read => read.Found);
        if (found < 0)
            return NotFound;
        EntityTags.SetHeader(context.Http.Response, new MessagePackReader(reads[found].Result.Span));
        return await Listing.WriteAsync(context, reads[found]);
    }

    private static async Task<Problem?> PutAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        if (!QueueName.IsValid(NameOf(context)))
            return Problem.Invalid($"A schedule name must have {LeaseRequest.NameCharacters}.");
        return await ChangeAsync(context, write => PutAsync(context, write));
    }

    private static async Task<Problem?> PutAsync(RequestContext context, ScheduleWrite write)
    {
        var request = new ScheduleRequest(context.Server.Limits, context.Scratch, write);
        if (context.Parse(request) is { } invalid)
            return invalid;
        ScheduleDefinition schedule = request.Definition!;
        if (
            schedule.HasBounds
            && await RequireVersionAsync(context, "A schedule with startAt, endAt or everyMonths") is { } tooOld
        )
            return tooOld;
        if (request.Foreign is var (cron, foreign))
        {
            ReadOutcome[] reads = await context.Services.Schedules.ReadReplacedAsync(context.Caller, schedule);
            if (context.MarkRead(reads) is { } undecided)
                return undecided;
            if (!Array.Exists(reads, read => ScheduleService.HasCron(read, cron)))
                return foreign;
        }

        Task<ShardOutcomes> sent = context.Services.Schedules.PutAsync(context.Caller, schedule);
        context.ReleaseScratch();
        ShardOutcomes outcomes = await sent;
        if (Outcomes.Rejected(outcomes) is { } rejected)
            return rejected;
        context.MarkDecided(outcomes.Decided);
        return await WriteAsync(context, new ResourceOutcome(outcomes.Overall));
    }

    private static async Task<Problem?> DeleteAsync(RequestContext context) =>
        context.RejectQuery() ?? await ChangeAsync(context, async write =>
        {
            ShardOutcomes outcomes = await context.Services.Schedules.DeleteAsync(context.Caller, write);
            context.MarkDecided(outcomes.Decided);
            if (Outcomes.Rejected(outcomes) is { } rejected)
                return rejected;
            context.Http.Response.StatusCode = StatusCodes.Status204NoContent;
            return null;
        });

    private static async Task<Problem?> ControlAsync<TResult>(
        RequestContext context,
        Func<Caller, ScheduleWrite, Task<TResult>> control,
        Func<RequestContext, TResult, Task<Problem?>> respond
    )
        where TResult : ICommandResult =>
        await context.ReceiveNoFieldsAsync()
        ?? await ChangeAsync(context, write => context.RespondAsync(control(context.Caller, write), respond));

    private static Task<Problem?> WriteAsync(RequestContext context, ResourceOutcome result)
    {
        EntityTags.SetHeader(context.Http.Response, result.OpenView());
        return Listing.WriteAsync(context, result.IsCreated() ? StatusCodes.Status201Created : StatusCodes.Status200OK, result);
    }
}
