using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Bench;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>Sends the calls of a <see cref="FlowClient"/> to random nodes. This type is not thread-safe.</summary>
/// <remarks>
/// Like a client library, it repeats each write with an idempotency key until the outcome is known. All tries are recorded as one
/// call, so the checkers do not need the log to know which writes took effect.
/// </remarks>
/// <param name="cancellationToken">Ends the retries, which leaves the outcome unknown.</param>
internal sealed class FlowCaller(
    int client,
    IReadOnlyList<ClusterNode> nodes,
    SharedHistory history,
    Random random,
    CancellationToken cancellationToken
) : IDisposable
{
    private const int TooManyRequests = 429;
    private const int MaxShortTimeouts = 4;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Short enough that work continues on the other nodes while one is partitioned or paused.</summary>
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromMilliseconds(500);

    private readonly HistoryCaller _caller = new(client, history, ShortTimeout);
    private ClusterNode _node = nodes[client % nodes.Count];
    private int _failuresInARow;

    public IReadOnlyList<Grant> Lease(string queue, int maxJobs, long leaseMs)
    {
        Operation call = _caller.Lease(_node, queue, maxJobs, leaseMs, waitMs: 0);
        // HttpJob does not convert the links between jobs to the reference model's format. FlowChecker checks them instead.
        call.Response = null;
        PrepareNextTry(hasFailed: call.End != OperationEnd.Applied);
        return call.Grants;
    }

    /// <summary>Returns the new job's id, or null if the request failed.</summary>
    public JobId? Enqueue(string queue, RequestedJob asked)
    {
        Send(
            (id, ns) =>
                new Operation
                {
                    Id = id,
                    Client = client,
                    Kind = OperationKind.Enqueue,
                    Shard = default,
                    InvokedNs = ns,
                    Queue = queue,
                    Jobs = [asked],
                }
        );
        return asked.Job;
    }

    public void Complete(string queue, JobId job) =>
        Send(
            (id, ns) =>
                new Operation
                {
                    Id = id,
                    Client = client,
                    Kind = OperationKind.Complete,
                    Shard = job.Shard,
                    InvokedNs = ns,
                    Queue = queue,
                    Job = job,
                    Result = $"\"event {id}\"",
                }
        );

    /// <summary>Sends an ack, nack or release. Each ack has a unique result.</summary>
    public void EndLease(
        OperationKind kind,
        Grant grant,
        IReadOnlyList<ModelFollowUp> followUps,
        IReadOnlyList<Dependency>? dependsOn = null,
        bool runsAfterFailure = false,
        bool isDead = false
    ) =>
        Send(
            (id, ns) =>
                new Operation
                {
                    Id = id,
                    Client = client,
                    Kind = kind,
                    Shard = grant.Job.Shard,
                    InvokedNs = ns,
                    Queue = grant.Queue,
                    Job = grant.Job,
                    Fence = grant.Fence,
                    FollowUps = followUps,
                    DependsOn = dependsOn ?? [],
                    RunsAfterFailure = runsAfterFailure,
                    Dead = isDead,
                    Result = kind == OperationKind.Ack ? $"\"result {id}\"" : null,
                }
        );

    public void Dispose() => _caller.Dispose();

    private void Send(Func<int, long, Operation> create)
    {
        Operation call = history.Begin(create);
        (string path, JsonObject json) = FlowRequests.Encode(call);
        (call.IdempotencyKey, call.KeyBody) = ($"flow-{call.Id}", json.ToJsonString());
        byte[] body = Encoding.UTF8.GetBytes(call.KeyBody);
        while (!cancellationToken.IsCancellationRequested)
        {
            call.Node = _node.Id;
            byte[] request = HttpSocket.Request(_node.Address, "POST", path, null, body, call.IdempotencyKey);
            RecordedResponse response = _caller.Exchange(_node, request);
            bool isFinal = IsFinal(call, response);
            PrepareNextTry(hasFailed: !isFinal);
            if (isFinal)
            {
                // A replay has the outcome and the log index of an earlier try, which belongs to the same call.
                HttpHistory.Record(call, response with { Replayed = false });
                if (!call.IsOk)
                    call.Rejection = Encoding.UTF8.GetString(response.Body.Span);
                break;
            }

            Thread.Sleep(Pause);
        }

        history.Ended(call);
    }

    private static bool IsFinal(Operation call, RecordedResponse response)
    {
        if (response.Status != 200 || !call.IsOnLease)
            return response.Status is > 0 and < 500 and not TooManyRequests;
        using JsonDocument document = JsonDocument.Parse(response.Body);
        return document.RootElement.GetProperty("results")[0].GetProperty("status").GetString()
            is not ("unknown" or "not_applied");
    }

    /// <summary>Changes the node after a failure and at random. After several failures, it allows for a slow machine.</summary>
    private void PrepareNextTry(bool hasFailed)
    {
        _failuresInARow = hasFailed ? _failuresInARow + 1 : 0;
        _caller.SetTimeout(_failuresInARow < MaxShortTimeouts ? ShortTimeout : HistoryClient.RequestTimeout);
        if (hasFailed || random.Next(20) == 0)
            _node = nodes[random.Next(nodes.Count)];
    }
}
