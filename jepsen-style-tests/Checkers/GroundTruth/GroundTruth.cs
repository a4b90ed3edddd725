using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// The ground truth of a run: the log of every shard, replayed through both the reference model and the real store. The replay
/// resolves calls with an unknown outcome and compares every response with the model's. O(n log n) for n commands, calls and
/// jobs.
/// </summary>
public sealed class GroundTruth
{
    private readonly List<(string Property, string What)> _differences = [];
    private readonly Dictionary<(Incarnation, ulong), Operation> _byRequest = [];
    private readonly Dictionary<string, Operation> _byWorker = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Operation> _byMark = new(StringComparer.Ordinal);
    private readonly HashSet<Operation> _foundInLog = [];
    private ILookup<JobId, LogGrant>? _grantsByJob;

    private GroundTruth(History history)
    {
        foreach (Operation operation in history.Operations)
        {
            if (operation.Request is { } request)
                _byRequest.Add(request, operation);
            if (operation is { Kind: OperationKind.Lease, IdempotencyKey: null })
                _byWorker.Add(operation.Worker, operation);
            if (operation.Mark is { } mark)
                _byMark.Add(mark, operation);
        }
    }

    public IReadOnlyList<ShardGroundTruth> Shards { get; private set; } = [];

    /// <summary>
    /// The discrepancies found, in log order, each with the id of the violated property: responses that differ from the reference
    /// model's (P6), rejected calls that are in the log, and acknowledged calls that are missing from it (P1, P10).
    /// </summary>
    public IReadOnlyList<(string Property, string What)> Differences => _differences;

    /// <summary>Replays logs that start at index 1 and resolves the history's calls with an unknown outcome.</summary>
    /// <param name="logs">The log entries of each shard.</param>
    /// <param name="audits">For each shard, the indexes at which to compute <see cref="ShardGroundTruth.RootHashes"/>.</param>
    public static GroundTruth Replay(
        History history,
        IReadOnlyList<IReadOnlyList<ReadOnlyMemory<byte>>> logs,
        IReadOnlyList<IReadOnlySet<long>>? audits = null
    )
    {
        ArgumentNullException.ThrowIfNull(history);
        ArgumentNullException.ThrowIfNull(logs);
        var truth = new GroundTruth(history);
        ILookup<int, Operation> reads = history
            .Operations.Where(operation =>
                IsEmptyLease(operation) || (operation is { End: OperationEnd.Applied, Response: not null } && IsRead(operation))
            )
            .ToLookup(operation => (int)operation.Shard.Value);
        truth.Shards =
        [
            .. logs.Select(
                (log, shard) => new ShardGroundTruth(truth, new ShardId((ushort)shard), log, reads[shard], audits?[shard])
            ),
        ];
        truth.Compare(history);
        return truth;
    }

    /// <summary>
    /// Asserts that replaying the committed log in the reference model revealed no violation of the given property, such as P6.
    /// </summary>
    public void RequireSame(string property)
    {
        (string? named, string what) = _differences.Find(difference => difference.Property == property);
        Require.That(named is null, $"{property}: {what}");
    }

    /// <summary>The leases in the log, by job, in log order.</summary>
    public ILookup<JobId, LogGrant> GrantsByJob =>
        _grantsByJob ??= Shards.SelectMany(shard => shard.Grants).ToLookup(grant => grant.Job);

    /// <summary>Returns the timestamp of an entry (cluster time, Unix ms).</summary>
    public long StampOf(ShardId shard, LogIndex index) => Shards[shard.Value].StampOf(index);

    internal void ReportDifference(string what, string property = "P6") => _differences.Add((property, what));

    /// <summary>Returns the call that produced a command, or null if the call is not in the history.</summary>
    internal Operation? CallOf(in CommandFrame frame)
    {
        if (_byRequest.TryGetValue((frame.Origin, frame.RequestNumber), out Operation? call))
            return call;
        if ((CommandType)frame.Type == CommandType.Lease && LeaseCommand.TryRead(frame.Body, out LeaseCommand lease))
        {
            string worker = Model.CommandText.Worker(frame.Body);
            return _byWorker.GetValueOrDefault(worker) ?? _byMark.GetValueOrDefault(Operation.LeaseMark(worker, lease.MaxBytes));
        }

        return _byMark.Count > 0 && Model.CommandText.Mark(frame) is { } mark ? _byMark.GetValueOrDefault(mark) : null;
    }

    /// <summary>
    /// Records that the log contains the command that produced this call's response. Returns false if this was already recorded
    /// for the call.
    /// </summary>
    internal bool MarkFoundInLog(Operation call) => _foundInLog.Add(call);

    private void Compare(History history)
    {
        foreach (Operation call in history.Operations)
        {
            if (call.End != OperationEnd.Applied || IsRead(call) || call.Code == ResultCode.Empty)
                continue;
            if (call.Request is null && call.Mark is null && call.Kind != OperationKind.Lease)
                continue;
            string property = call.Kind == OperationKind.Enqueue ? "P1" : "P10";
            if (!_foundInLog.Contains(call))
                ReportDifference($"an acknowledged call is missing from the log: {call}", property);
        }
    }

    /// <summary>
    /// Returns whether the call is a lease request with an empty response. Like a read, it does not appear in the log.
    /// </summary>
    private static bool IsEmptyLease(Operation operation) =>
        operation is { Kind: OperationKind.Lease, End: OperationEnd.Applied, Code: ResultCode.Empty };

    private static bool IsRead(Operation operation) =>
        operation.Kind
            is OperationKind.Read
                or OperationKind.ReadQueue
                or OperationKind.ListQueues
                or OperationKind.ReadOperation;
}
