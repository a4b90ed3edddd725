using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Harness.Tests;

/// <summary>Builds a sequential flow history. Job n has the payload "pn", the result "rn" and the shard n / 10.</summary>
internal sealed class FlowHistoryBuilder
{
    private readonly List<Operation> _calls = [];
    private readonly Dictionary<int, ulong> _fences = [];

    /// <summary>The jobs at the end of the run. Each call updates them as a correct cluster would.</summary>
    public Dictionary<JobId, JobSnapshot> Jobs { get; } = [];

    public RunRecord Record =>
        HistoryVerifier.FlowsOf(_calls, new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>> { [1] = Jobs });

    public IEnumerable<string> Violations =>
        HistoryVerifier.VerifyFlows(Record).Where(one => one.Finding is not null).Select(one => one.Property);

    public static JobId Id(int job) => new((ulong)job, new ShardId((ushort)(job / 10)), 0);

    public static SeenDependency Succeeded(int job) => new(Id(job), JobState.Succeeded, $"r{job}");

    public void Enqueue(int job, string? group = null, int[]? after = null, bool runsAfterFailure = false)
    {
        var asked = new RequestedJob
        {
            Payload = $"p{job}",
            Group = group,
            DependsOn = On(after),
            RunsAfterFailure = runsAfterFailure,
            Job = Id(job),
            Created = true,
        };
        Add(OperationKind.Enqueue, job, asked: asked);
        Create(job);
    }

    public Operation Lease(int job, params SeenDependency[] dependencies)
    {
        Operation call = Add(OperationKind.Lease, job);
        _fences[job] = (ulong)call.Id;
        call.Grants = [new Grant(Id(job), _fences[job], call.Queue, $"p{job}", 0, 1, 1, 0, 0) { Dependencies = dependencies }];
        return call;
    }

    public Operation Ack(int job, params int[] then)
    {
        SetState(job, JobState.Succeeded);
        return Add(OperationKind.Ack, job, then);
    }

    public void Run(int job, params SeenDependency[] dependencies)
    {
        Lease(job, dependencies);
        Ack(job);
    }

    public void Kill(int job)
    {
        Lease(job);
        Add(OperationKind.Nack, job);
        SetState(job, JobState.Dead);
    }

    public void Complete(int job)
    {
        Add(OperationKind.Complete, job);
        SetState(job, JobState.Succeeded);
    }

    public Operation Release(int job, int[]? then = null, int[]? waitsFor = null) =>
        Add(OperationKind.Release, job, then, waitsFor);

    public void SetState(int job, JobState state) => Jobs[Id(job)] = Jobs[Id(job)] with { State = state };

    private static Dependency[] On(int[]? jobs) => [.. (jobs ?? []).Select(job => FlowRequests.On(Id(job) with { Slot = 1 }))];

    private void Create(int job, JobId? parent = null) =>
        Jobs.TryAdd(Id(job), new JobSnapshot(JobState.Ready, JobReason.None, 1, $"p{job}", 0, 0, null, []) { Parent = parent });

    private Operation Add(OperationKind kind, int job, int[]? then = null, int[]? waitsFor = null, RequestedJob? asked = null)
    {
        int id = _calls.Count + 1;
        then ??= [];
        var call = new Operation
        {
            Id = id,
            Kind = kind,
            Shard = Id(job).Shard,
            Queue = FlowQueues.Names[job / 10],
            InvokedNs = 2 * id,
            ReturnedNs = (2 * id) + 1,
            Index = new LogIndex(id),
            End = OperationEnd.Applied,
            Job = kind is OperationKind.Enqueue or OperationKind.Lease ? null : Id(job),
            Jobs = asked is null ? [] : [asked],
            Fence = _fences.GetValueOrDefault(job),
            Status = LeaseVerbStatus.Ok,
            Dead = kind == OperationKind.Nack,
            Result = $"r{job}",
            DependsOn = On(waitsFor),
            FollowUps =
            [
                .. then.Select(one => new ModelFollowUp(FlowQueues.Names[one / 10], new PlainJob { Payload = $"p{one}" })),
            ],
        };
        foreach (int child in then)
            Create(child, Id(job));
        _calls.Add(call);
        return call;
    }
}
