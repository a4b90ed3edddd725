using System.Globalization;
using System.Net.Sockets;
using System.Text;
using RaftQueue.Bench;
using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>
/// Calls nodes over HTTP and records every call in the history. Each call is sent exactly once, without a retry on the
/// connection. This type is not thread-safe.
/// </summary>
internal sealed class HistoryCaller(int client, SharedHistory history, TimeSpan timeout) : IDisposable
{
    /// <summary>The delay after a node could not be reached.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(40);

    /// <summary>
    /// The maximum number of attempts to read a job at the end of a run. With the pauses between them, they take about half a
    /// minute.
    /// </summary>
    private const int MaxTries = 750;

    private readonly Dictionary<int, HttpSocket> _sockets = [];
    private TimeSpan _timeout = timeout;
    private int _calls;

    public Operation Enqueue(ClusterNode node, string queue, RequestedJob asked, string? key)
    {
        string unique = asked.UniqueKey is null
            ? ""
            : $$""","unique":{"key":"{{asked.UniqueKey}}","until":"{{Lower(asked.Until)}}","onConflict":"{{Lower(asked.OnConflict)}}"}""";
        string delay = asked.DelayMs is { } ms ? string.Create(CultureInfo.InvariantCulture, $",\"delayMs\":{ms}") : "";
        string retry = asked.Retry is not { } policy
            ? ""
            : string.Create(
                CultureInfo.InvariantCulture,
                $$""","retry":{"backoff":"{{Lower(policy.Backoff)}}","baseMs":{{policy.BaseMs}},"maxMs":{{policy.MaxMs}},"jitter":{{policy.JitterPpm / 1e6}}}"""
            );
        string body = $"{{\"payload\":{asked.Payload}{unique}{delay}{retry}}}";
        // The trace context serves as a unique marker of this call in the log. It is stored in the job's headers but is not part
        // of the body that an idempotency key covers.
        string trace = string.Create(CultureInfo.InvariantCulture, $"00-{client:x32}-{++_calls:x16}-01");
        return Call(
            node,
            "POST",
            $"/v1/queues/{queue}/jobs",
            body,
            history.Begin(
                (id, ns) =>
                    new Operation
                    {
                        Id = id,
                        Client = client,
                        Node = node.Id,
                        Kind = OperationKind.Enqueue,
                        Shard = default,
                        InvokedNs = ns,
                        Queue = queue,
                        IdempotencyKey = key,
                        KeyBody = key is null ? null : body,
                        Jobs = [asked],
                        Mark = trace,
                    }
            ),
            key,
            trace
        );
    }

    public Operation Lease(ClusterNode node, string queue, int maxJobs, long leaseMs, long waitMs)
    {
        // The worker name is unique to this request, so it identifies the request's grants in the log.
        string worker = string.Create(CultureInfo.InvariantCulture, $"w{client}-{++_calls}");
        string body = string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"queues":["{{queue}}"],"maxJobs":{{maxJobs}},"leaseMs":{{leaseMs}},"waitMs":{{waitMs}},"worker":"{{worker}}"}"""
        );
        return Call(
            node,
            "POST",
            "/v1/leases",
            body,
            history.Begin(
                (id, ns) =>
                    new Operation
                    {
                        Id = id,
                        Client = client,
                        Node = node.Id,
                        Kind = OperationKind.Lease,
                        Shard = default,
                        InvokedNs = ns,
                        Queue = queue,
                        Queues = [queue],
                        DelayMs = leaseMs,
                        WaitMs = waitMs,
                        Worker = worker,
                    }
            )
        );
    }

    /// <summary>
    /// Sends an ack, nack, release, reschedule or extend. <paramref name="delayMs"/> is the delay until the job is due again or,
    /// for an extend, the new lease duration.
    /// </summary>
    public Operation OnLease(ClusterNode node, OperationKind kind, Grant grant, long? delayMs)
    {
        string token = new LeaseToken(grant.Job, grant.Fence).ToString();
        string verb = Lower(kind);
        string name = kind == OperationKind.Extend ? "leaseMs" : "delayMs";
        string delay = delayMs is { } ms ? string.Create(CultureInfo.InvariantCulture, $",\"{name}\":{ms}") : "";
        string? mark = TextFieldName(kind) is null
            ? null
            : string.Create(CultureInfo.InvariantCulture, $"\"t{client}-{++_calls}\"");
        string text = mark is null ? "" : $",\"{TextFieldName(kind)}\":{mark}";
        string body = $"{{\"{verb}s\":[{{\"token\":\"{token}\"{delay}{text}}}]}}";
        return Call(
            node,
            "POST",
            $"/v1/leases/{verb}",
            body,
            history.Begin(
                (id, ns) =>
                    new Operation
                    {
                        Id = id,
                        Client = client,
                        Node = node.Id,
                        Kind = kind,
                        Shard = default,
                        InvokedNs = ns,
                        Queue = grant.Queue,
                        Job = grant.Job,
                        Fence = grant.Fence,
                        DelayMs = delayMs,
                        // A nack's error is a plain string, whereas an ack's result and an extend's progress are JSON, so remove
                        // the quotes from the marker for a nack.
                        Mark = kind == OperationKind.Nack ? mark?.Trim('"') : mark,
                    }
            )
        );
    }

    public Operation Cancel(ClusterNode node, JobId job) =>
        Call(
            node,
            "DELETE",
            $"/v1/jobs/{job}",
            "",
            history.Begin((id, ns) => JobOperation(id, ns, OperationKind.Cancel, node, job))
        );

    public Operation Read(ClusterNode node, JobId job, bool stale)
    {
        string path = $"/v1/jobs/{job}{(stale ? "?consistency=stale" : "")}";
        return Call(node, "GET", path, "", history.Begin((id, ns) => JobOperation(id, ns, OperationKind.Read, node, job, stale)));
    }

    /// <summary>
    /// Lists all queues in pages of <paramref name="limit"/>, requesting each page from the next node. Stops early if a request
    /// fails.
    /// </summary>
    public void ListQueues(IReadOnlyList<ClusterNode> nodes, int limit)
    {
        string? cursor = null;
        Operation? first = null;
        Operation? last = null;
        do
        {
            ClusterNode node = nodes[_calls++ % nodes.Count];
            Operation page = history.Begin(
                (id, ns) =>
                    new Operation
                    {
                        Id = id,
                        Client = client,
                        Node = node.Id,
                        Kind = OperationKind.ListQueues,
                        Shard = default,
                        InvokedNs = ns,
                        Limit = limit,
                        FirstPage = first?.Id ?? 0,
                        After = last?.Names[^1],
                    }
            );
            string path = string.Create(
                CultureInfo.InvariantCulture,
                $"/v1/queues?limit={limit}{(cursor is null ? "" : $"&cursor={cursor}")}"
            );
            RecordedResponse response = Exchange(node, HttpSocket.Request(node.Address, "GET", path, null, []));
            HttpHistory.Record(page, response);
            history.Ended(page);
            cursor = page.End == OperationEnd.Applied ? HttpHistory.Next(response) : null;
            first ??= page;
            last = page;
        } while (cursor is not null);
    }

    /// <summary>
    /// Reads each job from a node's local state and omits jobs that the node does not have. Reads are retried because the node
    /// may be restarting after its state diverged from the others'.
    /// </summary>
    public Dictionary<JobId, JobSnapshot> ReadAll(ClusterNode node, IEnumerable<JobId> jobs)
    {
        var found = new Dictionary<JobId, JobSnapshot>();
        foreach (JobId job in jobs)
        {
            Operation read = Read(node, job, stale: true);
            for (int tries = 1; read.End != OperationEnd.Applied && tries < MaxTries; tries++)
            {
                Thread.Sleep(Pause);
                read = Read(node, job, stale: true);
            }

            if (read.End != OperationEnd.Applied)
                throw new IOException($"Could not read job {job} from node {node.Id}: {read.Rejection}");
            if (read.Found is { } snapshot)
                found.Add(job with { Slot = 0 }, snapshot);
        }

        return found;
    }

    /// <summary>Changes the request timeout, which requires new connections.</summary>
    public void SetTimeout(TimeSpan value)
    {
        if (value != _timeout)
            Disconnect();
        _timeout = value;
    }

    public void Dispose() => Disconnect();

    private void Disconnect()
    {
        foreach (HttpSocket socket in _sockets.Values)
            socket.Dispose();
        _sockets.Clear();
    }

    private Operation JobOperation(int id, long ns, OperationKind kind, ClusterNode node, JobId job, bool stale = false) =>
        new()
        {
            Id = id,
            Client = client,
            Node = node.Id,
            Kind = kind,
            Shard = job.Shard,
            InvokedNs = ns,
            Job = job,
            Stale = stale,
        };

    private Operation Call(
        ClusterNode node,
        string method,
        string path,
        string body,
        Operation call,
        string? key = null,
        string? trace = null
    )
    {
        byte[] request = HttpSocket.Request(node.Address, method, path, null, Encoding.UTF8.GetBytes(body), key, trace);
        HttpHistory.Record(call, Exchange(node, request));
        history.Ended(call);
        return call;
    }

    /// <summary>Sends a request without recording it.</summary>
    public RecordedResponse Exchange(ClusterNode node, byte[] request)
    {
        try
        {
            if (!_sockets.TryGetValue(node.Id, out HttpSocket? socket))
                _sockets[node.Id] = socket = new HttpSocket(node.Address, _timeout);
            int status = socket.Exchange(request);
            return RecordedResponse.Read(status, socket.Head, socket.Body);
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            if (_sockets.Remove(node.Id, out HttpSocket? broken))
                broken.Dispose();
            Thread.Sleep(Pause);
            return RecordedResponse.None;
        }
    }

    /// <summary>
    /// Returns the name of the JSON field that carries the text of an ack (result), nack (error) or extend (progress), or null
    /// for any other call.
    /// </summary>
    private static string? TextFieldName(OperationKind kind) =>
        kind switch
        {
            OperationKind.Ack => "result",
            OperationKind.Nack => "error",
            OperationKind.Extend => "progress",
            _ => null,
        };

    private static string Lower<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
