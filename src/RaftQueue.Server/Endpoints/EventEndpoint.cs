using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// <c>GET /v1/events</c>: job events that this node applies, as server-sent events (HTML standard, 9.2). An event's id holds the
/// stream's position in each shard that it follows, so any node can resume from it.
/// </summary>
internal static class EventEndpoint
{
    private const int PollMs = 100;
    private const long CommentMicroseconds = 15_000_000;

    public static void Map(IEndpointRouteBuilder routes, ServerContext server) =>
        routes.MapGetAndHead("/v1/events", server.Handle(AccessPolicy.ReadActivity, WorkLane.NewWork, FollowAsync));

    private static async Task<Problem?> FollowAsync(RequestContext context)
    {
        var query = new QueryParameters(context.Http.Request);
        byte[] queue = Encoding.UTF8.GetBytes(query.Text("queue") ?? "");
        if (query.End() is { } unknown)
            return unknown;
        if (queue.Length > 0 && !QueueName.IsValid(queue))
            return Problem.Invalid($"{LeaseRequest.NameRule}.");
        EventFeed feed = context.Services.Activity.Follow(context.Caller, queue);
        string last = context.Http.Request.Headers["Last-Event-ID"].ToString();
        if (last.Length > 0 && !feed.TryResumeFrom(last))
            return Problem.Invalid("Last-Event-ID must be the id of an event of this stream.");
        if (context.BeginLongPoll() is { } denied)
            return denied;

        HttpResponse response = context.Http.Response;
        response.ContentType = "text/event-stream";
        response.Headers.CacheControl = "no-store";
        response.Headers["X-Accel-Buffering"] = "no"; // disables response buffering in proxies
        await feed.StartAsync();
        await response.BodyWriter.WriteAsync(Encoding.ASCII.GetBytes($": events follow\nretry: 1000\n{PositionMarker(feed)}"));
        if (!HttpMethods.IsHead(context.Http.Request.Method))
            await SendAsync(context, feed);
        return null;
    }

    /// <summary>Streams events until the client disconnects, its token becomes invalid or the node stops.</summary>
    private static async Task SendAsync(RequestContext context, EventFeed feed)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(
            context.Http.RequestAborted,
            context.Server.Stopping
        );
        using var text = new PooledBuffer();
        using var json = new ReplyWriter();
        var events = new List<(JobEvent? Event, string Position)>();
        long sentAt = context.Server.Clock.MonotonicMicroseconds;
        while (!cancellation.IsCancellationRequested)
        {
            events.Clear();
            bool hasMore = await feed.ReadAsync(events);
            if (!context.Services.Access.IsValid(context.Caller))
                return;
            foreach ((JobEvent? jobEvent, string position) in events)
            {
                if (jobEvent is { } known)
                    WriteJson(json, known);
                Write(text, jobEvent is null ? "gap"u8 : default, position, jobEvent is null ? "{}"u8 : json.Written.Span);
            }

            long now = context.Server.Clock.MonotonicMicroseconds;
            if (text.Length == 0 && now - sentAt >= CommentMicroseconds)
                text.Write(Encoding.ASCII.GetBytes($":\n{PositionMarker(feed)}"));
            if (text.Length > 0)
            {
                if (
                    !await ReplySender.TryWriteAsync(
                        context.Http.Response,
                        text.WrittenMemory,
                        isStatic: false,
                        cancellation.Token
                    )
                )
                    return;
                text.Clear(ResponseAccount.UnlimitedBytes);
                context.Account.Release();
                sentAt = now;
            }

            if (!hasMore)
                await Task.Delay(PollMs, cancellation.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static void WriteJson(ReplyWriter json, in JobEvent jobEvent)
    {
        json.Start(BodyFormat.Json);
        json.BeginObject();
        json.Member("job"u8, jobEvent.Job.ToString());
        json.Member("queue"u8, jobEvent.Queue);
        if (jobEvent.From is { } from)
            json.Member("from"u8, from.Text());
        if (jobEvent.To is { } to)
            json.Member("to"u8, to.Text());
        json.Name("at"u8);
        json.Time(jobEvent.AtMs);
        json.EndObject();
        json.Finish();
    }

    private static void Write(PooledBuffer text, ReadOnlySpan<byte> type, string id, ReadOnlySpan<byte> data)
    {
        text.Write("id: "u8);
        text.Write(Encoding.ASCII.GetBytes(id));
        if (!type.IsEmpty)
        {
            text.Write("\nevent: "u8);
            text.Write(type);
        }

        text.Write("\ndata: "u8);
        text.Write(data);
        text.Write("\n\n"u8);
    }

    /// <summary>
    /// Returns an event with an id but no data, which clients do not dispatch. A reconnecting client resumes from it instead of
    /// from the last real event, which may be old.
    /// </summary>
    private static string PositionMarker(EventFeed feed) => feed.Position is { } position ? $"id: {position}\n\n" : "\n";
}
