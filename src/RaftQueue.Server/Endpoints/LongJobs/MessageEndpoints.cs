using System.Text;
using System.Text.Json.Nodes;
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

/// <summary><c>/v1/jobs/{id}/messages</c> and <c>POST /v1/queues/{queue}/messages</c>.</summary>
internal static class MessageEndpoints
{
    private static readonly AccessPolicy ReadMessages = new(Roles.Read | Roles.Enqueue | Roles.Work);

    private static readonly Problem NoReader = new(
        ProblemCode.WrongState,
        "No handler would read the message: the job has succeeded, was cancelled, has moved to another queue, or is external."
    );

    private static readonly Problem UnknownKey = new(
        ProblemCode.JobNotFound,
        "No job in this queue has this unique key. It has not been enqueued yet, or is no longer retained."
    );

    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        // A waiting job needs all three requests to finish.
        routes.MapPost("/v1/jobs/{id}/messages", server.Handle(AccessPolicy.Complete, WorkLane.Finishing, SendAsync));
        routes.MapPost("/v1/queues/{queue}/messages", server.Handle(AccessPolicy.Complete, WorkLane.Finishing, SendAsync));
        routes.MapGetAndHead("/v1/jobs/{id}/messages", server.Handle(ReadMessages, WorkLane.Finishing, ListAsync));
    }

    public static Task<Problem?> RequireVersionAsync(RequestContext context) =>
        ClusterVersionCheck.RequireAsync(context, VersionGates.MessagesVersion, "A message to a job");

    private static async Task<Problem?> SendAsync(RequestContext context)
    {
        LongJobEndpoints.AuditUnlessCompleter(context);
        bool isByKey = context.Http.Request.RouteValues.ContainsKey("queue");
        (byte[] queue, JobId id) = ([], default);
        if (isByKey && context.ReadQueue(out queue) is { } nameError)
            return nameError;
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        var request = new MessageRequest(context.Server.Limits, context.Scratch, isByKey);
        if (
            (context.ReadKey(out IdempotencyKey? key) ?? context.Parse(request) ?? await RequireVersionAsync(context)) is
            { } problem
        )
            return problem;
        if (!isByKey && !JobEndpoints.TryReadId(context, out id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        MessageService messages = context.Services.Messages;
        Task<MessageOutcome> sent = isByKey
            ? messages.SendAsync(context.Caller, queue, request.Message, key, context.Http.RequestAborted)
            : messages.SendAsync(context.Caller, id, request.Message, key);
        return await context.RespondAsync(sent, WriteSentAsync, code => code == ResultCode.WrongState ? NoReader
            : code == ResultCode.JobNotFound && isByKey ? UnknownKey
            : null);
    }

    private static Task<Problem?> WriteSentAsync(RequestContext context, MessageOutcome sent)
    {
        SentMessageRow row = sent.ReadRow();
        var body = new JsonObject { ["job"] = $"{new JobId(row.Sequence, sent.Outcome.Shard, row.Slot)}", ["index"] = row.Index };
        if (row.IsDuplicate)
            body["duplicate"] = true;
        return context.WriteAsync(row.IsDuplicate ? StatusCodes.Status200OK : StatusCodes.Status201Created, body);
    }

    private static async Task<Problem?> ListAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        ReadConsistency consistency = query.Consistency();
        string? name = query.Text("name");
        var from = new MessagePosition(Encoding.UTF8.GetBytes(name ?? ""), (int)(query.Integer("from", 0, int.MaxValue) ?? 0));
        if (name is not null && FieldReading.CheckLength(from.Name, JobLimits.MaxMessageNameBytes) is { } nameError)
            query.Errors.AddAt("?name", nameError);
        if ((query.End() ?? await RequireVersionAsync(context)) is { } problem)
            return problem;
        if (!JobEndpoints.TryReadId(context, out JobId id))
            return Outcomes.Rejected(ResultCode.JobNotFound);
        (ReadOutcome read, ReadOnlyMemory<byte> messages, bool showsPayloads) = await context.Services.Messages.ReadAsync(
            context.Caller,
            id,
            from,
            consistency
        );
        if (context.MarkRead(read) is { } undecided)
            return undecided;
        return read.Found
            ? await context.WriteAsync(StatusCodes.Status200OK, (messages, showsPayloads), TryWrite)
            : Outcomes.Rejected(ResultCode.JobNotFound);
    }

    private static bool TryWrite(ReplyWriter reply, (ReadOnlyMemory<byte> Messages, bool ShowsPayloads) list)
    {
        reply.BeginObject();
        reply.BeginArray("messages"u8);
        for (var reader = new MessagePackReader(list.Messages.Span); !reader.IsAtEnd; reply.EndObject())
        {
            if (!MessageView.TryRead(ref reader, out MessageView message))
                return false;
            reply.BeginObject();
            reply.Member("name"u8, message.Name);
            reply.Member("index"u8, message.Index);
            reply.Name(list.ShowsPayloads ? "payload"u8 : "payloadHidden"u8);
            if (list.ShowsPayloads)
                reply.JsonText(message.Payload.IsEmpty ? "null"u8 : message.Payload);
            else
                reply.Value(true);
            reply.Name("sentAt"u8);
            reply.Time(message.SentAtMs);
        }

        reply.EndArray();
        reply.EndObject();
        return true;
    }
}
