using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Builds a handwritten history of client calls for checker tests. Each call has a start and end time in milliseconds and the log
/// index at which it took effect. A null index makes the call open, which means that its outcome is unknown.
/// </summary>
internal sealed class HistoryBuilder
{
    private readonly List<Operation> _calls = [];
    private readonly Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> _final = [];

    public IReadOnlyList<Operation> Calls => _calls;

    /// <summary>The follow-up jobs and copies that the log created.</summary>
    public List<CreatedJob> Created { get; } = [];

    public static JobId Job(int number) => new((ulong)number, default, 0);

    public Operation Enqueue(
        int job,
        (int From, int To) ms,
        int? index,
        string? payload = null,
        string queue = "q",
        long? delayMs = null,
        string? unique = null,
        UniqueUntil until = UniqueUntil.Finished,
        long windowMs = 0,
        bool created = true,
        RetryPolicy? retry = null,
        string? key = null,
        string? body = null,
        bool replayed = false,
        string? group = null,
        int? after = null,
        bool runsAfterFailure = false,
        bool external = false,
        ConflictChoice onConflict = ConflictChoice.Return
    ) =>
        Add(
            new Operation
            {
                Id = _calls.Count + 1,
                Kind = OperationKind.Enqueue,
                Shard = default,
                InvokedNs = Ns(ms.From),
                ReturnedNs = Ns(ms.To),
                Queue = queue,
                IdempotencyKey = key,
                KeyBody = body,
                Replayed = replayed,
                Jobs =
                [
                    new RequestedJob
                    {
                        Payload = payload ?? $"p{job}",
                        UniqueKey = unique,
                        Until = until,
                        WindowMs = windowMs,
                        OnConflict = onConflict,
                        DelayMs = delayMs,
                        Retry = retry,
                        Group = group,
                        DependsOn = after is { } other ? [new Dependency { Sequence = (ulong)other, Slot = 1 }] : [],
                        RunsAfterFailure = runsAfterFailure,
                        IsExternal = external,
                        Job = index is null ? null : Job(job),
                        Created = index is not null && created,
                    },
                ],
            },
            index
        );

    public Operation Lease(
        int job,
        (int From, int To) ms,
        int? index,
        int fence,
        long leaseMs = 100,
        long attempt = 1,
        string? payload = null,
        long pullAheadMs = 0,
        string queue = "q",
        long runAtMs = 0
    ) =>
        Add(
            new Operation
            {
                Id = _calls.Count + 1,
                Kind = OperationKind.Lease,
                Shard = default,
                InvokedNs = Ns(ms.From),
                ReturnedNs = Ns(ms.To),
                Queue = queue,
                Queues = [queue],
                PullAheadMs = pullAheadMs,
                Worker = $"w{_calls.Count + 1}",
                Grants = index is null
                    ? []
                    :
                    [
                        new Grant(
                            Job(job),
                            (ulong)fence,
                            queue,
                            payload ?? $"p{job}",
                            runAtMs,
                            attempt,
                            1 + attempt,
                            ms.To + leaseMs,
                            leaseMs
                        ),
                    ],
            },
            index
        );

    public Operation OnLease(
        OperationKind kind,
        int job,
        (int From, int To) ms,
        int? index,
        int fence,
        LeaseVerbStatus status = LeaseVerbStatus.Ok,
        long? delayMs = null,
        string? newPayload = null,
        string? key = null,
        string? body = null,
        bool replayed = false,
        long? expiresAtMs = null,
        long? runAtMs = null,
        bool dead = false
    ) =>
        Add(
            new Operation
            {
                Id = _calls.Count + 1,
                Kind = kind,
                Shard = default,
                InvokedNs = Ns(ms.From),
                ReturnedNs = Ns(ms.To),
                Queue = "q",
                Job = Job(job),
                Fence = (ulong)fence,
                DelayMs = delayMs,
                Dead = dead,
                NewPayload = newPayload,
                RunAtMs = runAtMs,
                IdempotencyKey = key,
                KeyBody = body,
                Replayed = replayed,
                Status = status,
                ExpiresAtMs = expiresAtMs ?? ms.To + (delayMs ?? 0),
            },
            index
        );

    public Operation Ack(int job, (int From, int To) ms, int? index, int fence, LeaseVerbStatus status = LeaseVerbStatus.Ok) =>
        OnLease(OperationKind.Ack, job, ms, index, fence, status);

    public Operation Read(
        int job,
        (int From, int To) ms,
        int? index,
        JobState state,
        long version,
        int client = 0,
        bool stale = false
    ) =>
        Add(
            new Operation
            {
                Id = _calls.Count + 1,
                Client = client,
                Kind = OperationKind.Read,
                Shard = default,
                InvokedNs = Ns(ms.From),
                ReturnedNs = Ns(ms.To),
                Job = Job(job),
                Stale = stale,
                Found = Snapshot(state, version, $"p{job}"),
            },
            index
        );

    public Operation Add(Operation call, int? index)
    {
        if (index is { } at)
        {
            call.End = OperationEnd.Applied;
            call.Index = new LogIndex(at);
        }

        _calls.Add(call);
        return call;
    }

    /// <summary>Sets the jobs that a node has at the end of the run.</summary>
    public void Final(int node, params (int Job, JobState State, string Payload)[] jobs) =>
        _final[node] = jobs.ToDictionary(job => Job(job.Job), job => Snapshot(job.State, 3, job.Payload));

    public void RemoveFinal(int node) => _final.Remove(node);

    /// <summary>Returns the checkers' input for this history.</summary>
    /// <param name="stamps">Returns the timestamp in milliseconds of the entry at an index. Null if the log is unknown.</param>
    public RunRecord Record(long? healedMs = null, long recoveryMs = 1_000_000, Func<long, long>? stamps = null) =>
        new(new History(_calls))
        {
            Stamps = stamps is null ? null : (_, index) => stamps(index.Value),
            FinalJobs = _final,
            Created = Created.ToDictionary(job => job.Id),
            HealedNs = healedMs is { } healed ? Ns((int)healed) : null,
            RecoveryNs = recoveryMs * 1_000_000,
        };

    private static JobSnapshot Snapshot(JobState state, long version, string payload) =>
        new(state, state == JobState.Blocked ? JobReason.Dependency : JobReason.None, version, payload, 1, 0, null, []);

    private static long Ns(int ms) => (ms * 1_000_000L) + 1;
}
