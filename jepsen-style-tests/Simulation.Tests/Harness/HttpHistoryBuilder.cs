using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;

namespace RaftQueue.Harness.Tests;

/// <summary>
/// Builds a history from hand-written responses in the format that nodes send. The calls are sequential and take 1 ms each.
/// </summary>
internal sealed class HttpHistoryBuilder
{
    private readonly List<Operation> _calls = [];
    private readonly Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> _final = [];

    public IReadOnlyList<Operation> Calls => _calls;

    public static JobId Job(int number) => new((ulong)number, default, 7);

    public static RecordedResponse Response(int status, string? index, string body, bool replayed = false) =>
        RecordedResponse.Read(
            status,
            Encoding.ASCII.GetBytes(
                $"HTTP/1.1 {status} X\r\n"
                    + $"{(index is null ? "" : $"RaftQueue-Index: {index}\r\n")}"
                    + $"{(replayed ? "Idempotency-Replayed: true\r\n" : "")}"
            ),
            Encoding.UTF8.GetBytes(body)
        );

    public static string Problem(string code) => $$"""{"type":"about:blank","title":"x","status":503,"code":"{{code}}"}""";

    public static string Text(JobId job, string state, int number, int version = 1, string more = "") =>
        $$"""{"id":"{{job}}","queue":"q","state":"{{state}}","priority":0,"attempt":1,"maxAttempts":25,"runs":0,"version":{{version}},"createdAt":"2026-01-01T00:00:00.000Z","runAt":"2026-01-01T00:00:00.000Z","payload":"p{{number}}","attempts":[]{{more}}}""";

    public Operation Enqueue(int number, RecordedResponse response, string? key = null, string? mark = null) =>
        Add(response, (id, ns) => new Operation
            {
                Id = id,
                Kind = OperationKind.Enqueue,
                Shard = default,
                InvokedNs = ns,
                Queue = "q",
                IdempotencyKey = key,
                KeyBody = key,
                Jobs = [new RequestedJob { Payload = $"\"p{number}\"" }],
                Mark = mark,
            });

    public Operation Enqueued(int number, int index, string? key = null, bool replayed = false) =>
        Enqueue(number, Response(201, $"0:{index}", Text(Job(number), "ready", number), replayed), key);

    public Operation Lease(RecordedResponse response, long leaseMs = 10_000) => Add(response, (id, ns) => new Operation
            {
                Id = id,
                Kind = OperationKind.Lease,
                Shard = default,
                InvokedNs = ns,
                Queue = "q",
                Queues = ["q"],
                DelayMs = leaseMs,
                Worker = $"w{id}",
            });

    public Operation Leased(int number, int index, int fence) =>
        Lease(
            Response(
                200,
                $"0:{index}",
                $$"""{"jobs":[{{Text(Job(number), "leased", number, 2, $$""","lease":{"token":"t","fence":{{fence}},"expiresAt":"2026-01-01T00:00:10.500Z","remainingMs":10000}""")}}]}"""
            )
        );

    public Operation OnLease(OperationKind kind, int number, int fence, RecordedResponse response) =>
        Add(response, (id, ns) => new Operation
            {
                Id = id,
                Kind = kind,
                Shard = default,
                InvokedNs = ns,
                Job = Job(number),
                Fence = (ulong)fence,
            });

    public Operation Acked(int number, int index, int fence) =>
        OnLease(OperationKind.Ack, number, fence, Response(200, $"0:{index}", """{"results":[{"token":"t","status":"ok"}]}"""));

    public Operation Read(int number, RecordedResponse response) => Add(response, (id, ns) => new Operation
            {
                Id = id,
                Kind = OperationKind.Read,
                Shard = default,
                InvokedNs = ns,
                Job = Job(number),
            });

    /// <summary>Sets the jobs that a node has at the end of the run.</summary>
    public void Final(int node, params (int Number, string State)[] jobs) =>
        _final[node] = jobs.ToDictionary(
            job => Job(job.Number) with { Slot = 0 },
            job => HttpJob.Snapshot(Encoding.UTF8.GetBytes(Text(Job(job.Number), job.State, job.Number, 3)))
        );

    /// <summary>Writes the history to its file format, reads it back, and returns the properties that it violates.</summary>
    /// <param name="logs">The log of each node; null if only the history is known.</param>
    public IReadOnlyList<string> Violations(IReadOnlyDictionary<int, IReadOnlyList<LogEntry>>? logs = null)
    {
        var file = new StringWriter();
        HistoryFile.Write(file, _calls);
        History history = HistoryFile.Read(new StringReader(file.ToString()));
        return
        [
            .. HistoryVerifier
                .Verify(history, _final, null, logs is null ? [] : [new ShardLogs(logs)])
                .Where(result => result.Finding is not null)
                .Select(result => result.Property),
        ];
    }

    private Operation Add(RecordedResponse response, Func<int, long, Operation> create)
    {
        long ns = 1 + (_calls.Count * 2_000_000L); // a time of 0 would be omitted from the file
        Operation call = create(_calls.Count + 1, ns);
        HttpHistory.Record(call, response);
        call.ReturnedNs = ns + 1_000_000;
        _calls.Add(call);
        return call;
    }
}
