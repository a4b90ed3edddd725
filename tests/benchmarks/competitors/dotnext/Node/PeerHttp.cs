using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ObjectPool;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Server.Contracts;

namespace RaftQueue.PeerOnDotNext.Node;

/// <summary>
/// The subset of RaftQueue's HTTP API that the load generator and the checker use, built on RaftQueue's own request parsers and
/// reply writers.
/// </summary>
internal sealed class PeerHttp(Peer peer, PeerSettings settings)
{
    private static readonly Problem Unknown = new(ProblemCode.OutcomeUnknown, "The request may or may not take effect.");

    private readonly RequestLimits _limits = new();
    private readonly WeightedQueueSelector _turns = new();
    private readonly ObjectPool<RequestScratch> _scratch = ObjectPool.Create<RequestScratch>();
    private readonly ObjectPool<ReplyWriter> _replies = ObjectPool.Create<ReplyWriter>();
    private readonly Forwarding _forwarding = new(peer, settings);

    private delegate bool WriteResult(ReplyWriter reply, scoped ref MessagePackReader body);

    public async Task StartAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Logging.AddSimpleConsole().AddFilter("Microsoft", LogLevel.Warning);
        builder.Services.AddRoutingCore();
        builder.WebHost.UseKestrelCore().UseUrls(settings.HttpOf(settings.Id).ToString());
        // RaftQueue uses the same setting, so the comparison is fair.
        builder.WebHost.UseSockets(static sockets => sockets.UnsafePreferInlineScheduling = true);
        WebApplication app = builder.Build();
        app.MapGet("/healthz/live", http => WriteAsync(http, peer.HasJoined ? 200 : 503, static _ => true));
        app.MapGet("/healthz/ready", http => WriteAsync(http, peer.Leader == 0 ? 503 : 200, static _ => true));
        app.MapGet("/v1/cluster", http => WriteAsync(http, 200, WriteCluster));
        app.MapGet("/v1/jobs/{job}", ReadJobAsync);
        app.MapPost("/v1/queues/{queue}/jobs", http => AtLeaderAsync(http, EnqueueAsync));
        app.MapPost("/v1/leases", http => AtLeaderAsync(http, LeaseAsync));
        app.MapPost("/v1/leases/ack", http => AtLeaderAsync(http, AckAsync));
        await app.StartAsync();
    }

    private async Task AtLeaderAsync(HttpContext http, Func<HttpContext, RequestScratch, Task> handle)
    {
        if (!peer.IsLeader && await _forwarding.TryForwardAsync(http))
            return;
        if (!peer.IsLeader)
        {
            await RejectAsync(http, new Problem(ProblemCode.NoLeader, "No leader was found in time; nothing was applied."));
            return;
        }

        RequestScratch scratch = _scratch.Get();
        ReadResult body = await http.Request.BodyReader.ReadAtLeastAsync((int)http.Request.ContentLength!, http.RequestAborted);
        foreach (ReadOnlyMemory<byte> part in body.Buffer)
            scratch.Body.Write(part.Span);
        http.Request.BodyReader.AdvanceTo(body.Buffer.End);
        await handle(http, scratch);
        _scratch.Return(scratch);
    }

    private Task EnqueueAsync(HttpContext http, RequestScratch scratch)
    {
        byte[] queue = Encoding.UTF8.GetBytes((string)http.Request.RouteValues["queue"]!);
        var request = new EnqueueRequest(
            _limits,
            scratch,
            queue,
            key: null,
            Encoding.ASCII.GetBytes(http.Request.Headers.TraceParent.ToString())
        );
        if (BodyParsing.Run(request, scratch, BodyFormat.Json) is { } problem)
            return RejectAsync(http, problem);
        return SubmitAsync(
            http,
            CommandType.Enqueue,
            scratch.Command.WrittenMemory,
            201,
            (ReplyWriter reply, scoped ref MessagePackReader body) =>
                request.IsSingle
                    ? JobReplies.TryWriteSingle(reply, Caller.Anonymous, default, ref body, out _, out _)
                    : JobReplies.TryWriteBatch(reply, default, ref body, out _)
        );
    }

    private async Task LeaseAsync(HttpContext http, RequestScratch scratch)
    {
        using var request = new LeaseRequest(_limits, scratch, shards: 1, key: null);
        if (BodyParsing.Run(request, scratch, BodyFormat.Json) is { } problem)
        {
            await RejectAsync(http, problem);
            return;
        }

        // As in RaftQueue, a lease request that finds no job is not written to the log.
        LeaseParameters order = request.ToOrder(_limits.LeaseBytes, request.WaitMs);
        if (!peer.State.CanLease(order.Queues))
        {
            await WriteAsync(http, 200, WriteNoJobs);
            return;
        }

        await SubmitAsync(
            http,
            CommandType.Lease,
            order.Segments(Caller.Anonymous, shards: 1, _turns)[0].Body,
            200,
            static (ReplyWriter reply, scoped ref MessagePackReader body) =>
            {
                reply.BeginObject();
                bool isRead = JobReplies.TryWriteGrants(reply, default, new VersionGates(ClusterVersions.Newest), ref body);
                reply.EndObject();
                return isRead;
            }
        );
    }

    private async Task AckAsync(HttpContext http, RequestScratch scratch)
    {
        using var request = new LeaseVerbRequest(_limits, scratch, LeaseVerb.Ack, shards: 1, key: null);
        if (BodyParsing.Run(request, scratch, BodyFormat.Json) is { } problem)
        {
            await RejectAsync(http, problem);
            return;
        }

        await SubmitAsync(
            http,
            CommandType.Ack,
            request.Batch.TakeCommands(Caller.Anonymous).Single().Body,
            200,
            (ReplyWriter reply, scoped ref MessagePackReader body) =>
            {
                if (!body.TryOpenRows(out int count))
                    return false;
                reply.BeginObject();
                reply.BeginArray("results"u8);
                for (int i = 0; i < count; i++)
                {
                    LeaseVerbItem item = request.Items[i];
                    if (!LeaseVerbRow.TryRead(ref body, out LeaseVerbRow row))
                        return false;
                    reply.BeginObject();
                    reply.Member("token"u8, request.Texts.WrittenSpan.Slice(item.Start, item.Length));
                    reply.Member("status"u8, row.Status == LeaseVerbStatus.Ok ? "ok" : "lease_lost");
                    reply.EndObject();
                }

                reply.EndArray();
                reply.EndObject();
                return true;
            }
        );
    }

    private async Task SubmitAsync(
        HttpContext http,
        CommandType type,
        ReadOnlyMemory<byte> command,
        int status,
        WriteResult write
    )
    {
        if (await peer.SubmitAsync(type, command) is not { } encoded)
        {
            await RejectAsync(http, Unknown);
            return;
        }

        await WriteAsync(http, status, reply =>
        {
            if (!CommandResultReader.TryRead(encoded, out CommandResultReader result))
                return false;
            SetIndex(http, result.Index.Value);
            // An empty result means that another request leased the jobs first.
            return result.Code == ResultCode.Empty
                ? WriteNoJobs(reply)
                : result.Code == ResultCode.Ok && write(reply, ref result.Body);
        });
    }

    private async Task ReadJobAsync(HttpContext http)
    {
        using var job = new PooledBuffer();
        // Always send the RaftQueue-Index header, because without it the history checker treats "not found" as a rejected request
        // instead of a definite result.
        SetIndex(http, peer.State.Applied.Index);
        bool isId = JobId.TryParse(Encoding.ASCII.GetBytes((string)http.Request.RouteValues["job"]!), out JobId id);
        if (!isId || !peer.State.TryWriteJob(id, job))
        {
            await RejectAsync(http, new Problem(ProblemCode.JobNotFound, "No job has this id."));
            return;
        }

        await WriteAsync(http, 200, reply =>
        {
            var body = new MessagePackReader(job.WrittenSpan);
            return JobReplies.TryWriteJob(reply, Caller.Anonymous, default, ref body);
        });
    }

    private static void SetIndex(HttpContext http, long index) =>
        http.Response.Headers["RaftQueue-Index"] = string.Create(CultureInfo.InvariantCulture, $"0:{index}");

    private static bool WriteNoJobs(ReplyWriter reply)
    {
        reply.BeginObject();
        reply.BeginArray("jobs"u8);
        reply.EndArray();
        reply.EndObject();
        return true;
    }

    private bool WriteCluster(ReplyWriter reply)
    {
        (long index, ulong hash) = peer.State.Applied;
        reply.BeginObject();
        reply.Member("clusterId"u8, "dotnext");
        reply.Member("nodeId"u8, (long)settings.Id);
        reply.BeginArray("shards"u8);
        reply.BeginObject();
        reply.Member("role"u8, peer.IsLeader ? "leader" : "follower");
        reply.Member("leader"u8, (long)peer.Leader);
        reply.Member("lastIndex"u8, peer.LastIndex);
        reply.Member("commitIndex"u8, peer.CommitIndex);
        reply.BeginObject("stateHash"u8);
        reply.Member("index"u8, index);
        reply.Member("hash"u8, hash.ToString("x16", CultureInfo.InvariantCulture));
        reply.EndObject();
        reply.BeginArray("members"u8);
        for (int id = 1; id <= settings.Nodes; id++)
        {
            reply.BeginObject();
            reply.Member("id"u8, (long)id);
            reply.Member("http"u8, settings.HttpOf(id).GetLeftPart(UriPartial.Authority));
            // DotNext does not expose the replication progress of its members.
            reply.Member("reachable"u8, false);
            reply.EndObject();
        }

        reply.EndArray();
        reply.EndObject();
        reply.EndArray();
        reply.EndObject();
        return true;
    }

    private static Task RejectAsync(HttpContext http, Problem problem) =>
        SendAsync(http, problem.Code.Status, ProblemReplies.Write(problem));

    private async Task WriteAsync(HttpContext http, int status, Func<ReplyWriter, bool> write)
    {
        ReplyWriter reply = _replies.Get();
        reply.Start(BodyFormat.Json);
        Invariant.That(write(reply), "a result of the job store can be written");
        reply.Finish();
        await SendAsync(http, status, reply.Written);
        _replies.Return(reply);
    }

    private static async Task SendAsync(HttpContext http, int status, ReadOnlyMemory<byte> json)
    {
        http.Response.StatusCode = status;
        http.Response.ContentType = "application/json";
        http.Response.ContentLength = json.Length;
        await http.Response.BodyWriter.WriteAsync(json);
    }
}
