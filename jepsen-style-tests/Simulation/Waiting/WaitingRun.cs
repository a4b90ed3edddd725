using System.Globalization;
using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Runs the workers of a <see cref="WaitingCase"/> against real nodes, under a <see cref="WaitingChecker"/>.</summary>
internal sealed class WaitingRun(WaitingCase waiting, byte clusterVersion = ClusterVersions.Newest) : IDisposable
{
    // Hours of virtual time are affordable only without the heartbeats between nodes.
    private readonly SimulatedCluster _cluster =
        waiting.MaxJobMs <= 3_000
            ? new(3, waiting.Shards, waiting.Seed)
            : new(1, waiting.Shards, waiting.Seed, options => options with { HeartbeatMs = 500, ElectionTimeoutMs = 3_000 });

    private readonly int _starts =
        waiting.MaxJobMs <= 1_000 ? 600
        : waiting.IsEven ? 80
        : 200;
    private readonly int _longestJobMs = waiting.Kinds.Max(kind => kind.DurationMs) ?? 0;
    private readonly SplitMix64 _random = new(waiting.Seed);
    private readonly List<Worker> _workers = [];
    private WaitingChecker? _checker = new(waiting);
    private Dictionary<int, int[]> _limitsOfQueues = [];

    /// <summary>The index in <see cref="WaitingCase.Kinds"/> and the time of each job that has started.</summary>
    public List<(int Kind, long AtMs)> Started { get; } = [];

    public string Report =>
        $"shards of the queues: {ShardsOf(3, QueueOf)}; of the limits: {ShardsOf(waiting.Limits.Length, LimitOf)}\n"
        + $"last starts (kind@ms): {string.Join(' ', Started.TakeLast(30).Select(start => $"{start.Kind}@{start.AtMs}"))}";

    private long NowMs => _cluster.Clock.MonotonicMicroseconds / 1000;

    private HashSet<int> IdleQueues =>
        [.. _workers.Where(each => each.Jobs.Count < each.Plan.Slots).Select(each => each.Plan.Queues[0])];

    /// <summary>
    /// Executes the run without bounds on waiting, which earlier versions exceed, and returns each shard's log.
    /// </summary>
    public IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> RecordLogs(Findings findings)
    {
        var watch = new ClusterWatch(_cluster, waiting.Shards, findings);
        (_cluster.AfterStep, _checker) = (watch.AfterStep, null);
        findings.Try(Execute);
        return watch.Logs;
    }

    /// <summary>Executes the run. Throws <see cref="PropertyViolatedException"/> if a job starves or work stops.</summary>
    public void Execute()
    {
        if (!waiting.Kinds.Any(kind => kind.Count is null && waiting.Workers.Any(worker => worker.Queues.Contains(kind.Queue))))
            return;
        Prepare();
        long beginMs = NowMs;
        var arrivals = new Queue<int>(waiting.Kinds.Select(kind => kind.ArrivesAtMs).Where(ms => ms > 0).Distinct().Order());
        while (Started.Count < _starts)
        {
            if (arrivals.TryPeek(out int atMs) && NowMs >= beginMs + atMs)
                Enqueue(arrivals.Dequeue());
            _workers.ForEach(Step);
            _checker?.CheckIdlePermits(IdleQueues, NowMs);
            long idleMs = NowMs - (Started.Count > 0 ? Started[^1].AtMs : beginMs);
            Require.That(idleMs < (4L * waiting.MaxJobMs) + _longestJobMs + 30_000, $"P11: no job has started for {idleMs} ms");
            _cluster.Step(1000 * Math.Min(NowMs + 1_000, _workers.Min(worker => worker.NextDueMs(NowMs))));
        }
    }

    public void Dispose() => _cluster.Dispose();

    private void Prepare()
    {
        _cluster.PreviousRelease = clusterVersion;
        _cluster.Nodes.ForEach(node => node.InstalledRelease = clusterVersion);
        _cluster.StartAll();
        _cluster.RunUntil(() => _cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "the cluster starts");
        _cluster.Nodes.ForEach(node => node.DelaySyncs(() => 1));
        foreach ((int index, WaitingCase.NamedLimit named) in waiting.Limits.Index())
        {
            RateLimit? rate = named.IntervalMs is { } perMs ? new RateLimit(1, perMs, 1) : null;
            var limit = new Limit(named.Concurrency, rate, IsClusterWide: true);
            byte[] name = named.IsPattern ? Encoding.UTF8.GetBytes($"{PrefixOf(named)}*") : LimitOf(index);
            foreach (ShardId shard in _cluster[1].Node!.Shards)
                Submit(shard, CommandType.PutLimit, body => PutLimitCommand.Write(new(body), default, name, limit));
        }

        _limitsOfQueues = waiting.Kinds.GroupBy(kind => kind.Queue).ToDictionary(kinds => kinds.Key, Configure);
        Enqueue(arrivesAtMs: 0);
        _cluster.RunFor(2_000);
        foreach ((int index, WaitingCase.Worker plan) in waiting.Workers.Index())
            _workers.Add(new Worker(plan, new LeaseService(_cluster.Nodes[index % _cluster.Nodes.Count].Node!)));
    }

    private void Enqueue(int arrivesAtMs)
    {
        (int Index, WaitingCase.JobKind Item)[] kinds =
        [
            .. waiting.Kinds.Index().Where(kind => kind.Item.ArrivesAtMs == arrivesAtMs),
        ];
        IEnumerable<Task<CommandOutcome>> enqueues =
            from round in Enumerable.Range(0, _starts + 30)
            from kind in kinds
            where !(round >= kind.Item.Count)
            select EnqueueAsync(kind.Index, kind.Item.Limits.Except(_limitsOfQueues[kind.Item.Queue]));
        foreach (Task<CommandOutcome>[] calls in enqueues.Chunk(100))
            Array.ForEach(calls, RequireOk);
        Array.ForEach(kinds, kind => _checker?.Arrive(kind.Index));
    }

    /// <summary>Sets up a queue, and returns its own limits: in half of the runs, those that all of its jobs need.</summary>
    private int[] Configure(IGrouping<int, WaitingCase.JobKind> kinds)
    {
        int[] common =
        [
            .. kinds.First().Limits.Where(each => waiting.Seed % 2 == 0 && kinds.All(kind => kind.Limits.Contains(each))),
        ];
        using var settings = new PooledBuffer();
        new SettingsPatch
        {
            Limits = [("groupConcurrency", 100L)],
            OtherDefaults = common.Length == 0 ? [] : [("limits", NamesOf(common))],
        }.Write(new MessagePackWriter(settings));
        byte[] queue = QueueOf(kinds.Key);
        Submit(ShardOf(queue), CommandType.PutQueue, body =>
            PutQueueCommand.Write(new(body), default, queue, replaceAll: true, settings.WrittenSpan)
        );
        return common;
    }

    private async Task<CommandOutcome> EnqueueAsync(int kind, IEnumerable<int> limits)
    {
        byte[] queue = QueueOf(waiting.Kinds[kind].Queue);
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        EnqueueCommand.WriteStart(writer, default, queue, single: true, 1);
        new PlainJob
        {
            Payload = $"{kind}",
            Priority = waiting.Kinds[kind].Priority,
            Group = waiting.HasGroups ? $"{kind}" : null,
            Limits = NamesOf(limits),
        }.Write(writer);
        return await _cluster[1].Node!.SubmitAsync(ShardOf(queue), CommandType.Enqueue, body.WrittenSpan).ConfigureAwait(false);
    }

    private void Submit(ShardId shard, CommandType type, Action<PooledBuffer> write)
    {
        using var body = new PooledBuffer();
        write(body);
        RequireOk(_cluster[1].Node!.SubmitAsync(shard, type, body.WrittenSpan).AsTask());
    }

    private void RequireOk(Task<CommandOutcome> call)
    {
        CommandOutcome outcome = _cluster.Await(new ValueTask<CommandOutcome>(call), "a command completes");
        Require.That(outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok }, $"P11: {outcome.Kind}, {outcome.Code}");
    }

    private void Step(Worker worker)
    {
        if (worker.Lease is { IsCompleted: true })
            Receive(worker, worker.Lease.Result.Leased);
        bool mayLease = worker.Lease is null && worker.Ack.IsCompleted;
        using LeaseVerbBatch? acks = TakeFinished(worker);
        if (acks is not null && !(mayLease && worker.Plan.CarriesAcks))
        {
            worker.Ack = worker.Service.FinishAsync(Caller.Anonymous, acks);
            return;
        }

        if (!mayLease || NowMs < worker.PollAtMs || worker.Jobs.Count == worker.Plan.Slots)
            return;
        var request = new LeaseParameters
        {
            Queues = [.. worker.Plan.Queues.Select(QueueOf)],
            MaxJobs = worker.Plan.Slots - worker.Jobs.Count,
            MaxBytes = 1 << 20,
            LeaseMs = waiting.MaxJobMs + _longestJobMs + 60_000,
            WaitMs = worker.Plan.WaitMs,
            Finish = acks is null ? [] : [acks],
        };
        worker.Lease = worker.Service.LeaseAsync(Caller.Anonymous, request, default);
    }

    private LeaseVerbBatch? TakeFinished(Worker worker)
    {
        LeaseVerbBatch? acks = null;
        while (worker.Jobs.TryPeek(out (LeaseToken Token, int Kind) job, out long doneAtMs) && doneAtMs <= NowMs)
        {
            worker.Jobs.Dequeue();
            worker.PollAtMs = 0;
            _checker?.Finish(job.Kind);
            acks ??= new LeaseVerbBatch(LeaseVerb.Ack, waiting.Shards, key: null);
            acks.Add(Encoding.UTF8.GetBytes(job.Token.ToString()), default);
        }

        return acks;
    }

    private void Receive(Worker worker, CommandOutcome outcome)
    {
        Require.That(outcome.Kind == OutcomeKind.Applied, $"P11: a lease request in a healthy cluster was {outcome.Kind}");
        worker.Lease = null;
        worker.PollAtMs = outcome.Code == ResultCode.Empty ? NowMs + worker.Plan.PauseMs : 0;
        foreach ((JobId job, ulong fence, string payload) in TestCommands.Grants(outcome))
        {
            int kind = int.Parse(payload, CultureInfo.InvariantCulture);
            long durationMs = waiting.Kinds[kind].DurationMs ?? (waiting.MaxJobMs - _random.NextBelow(2 * waiting.MaxJobMs / 3));
            worker.Jobs.Enqueue((new LeaseToken(job, fence), kind), NowMs + durationMs);
            Started.Add((kind, NowMs));
            _checker?.Start(kind, worker.Plan, IdleQueues, NowMs);
        }
    }

    private byte[] QueueOf(int index) => NameOf("queue", index);

    private byte[] LimitOf(int index) => NameOf(PrefixOf(waiting.Limits[index]), index);

    private static string PrefixOf(WaitingCase.NamedLimit limit) => limit.IsPattern ? $"customer{limit.Concurrency}:" : "limit";

    private byte[] NameOf(string prefix, int index) =>
        Encoding.UTF8.GetBytes($"{prefix}{index}-{SplitMix64.Mix(waiting.Seed + (ulong)(index * prefix[0]) + prefix[0]) % 1000}");

    private string[] NamesOf(IEnumerable<int> limits) => [.. limits.Select(limit => Encoding.UTF8.GetString(LimitOf(limit)))];

    private ShardId ShardOf(byte[] name) => QueueName.ShardOf(name, waiting.Shards);

    private string ShardsOf(int count, Func<int, byte[]> nameOf) =>
        string.Join(' ', Enumerable.Range(0, count).Select(index => ShardOf(nameOf(index)).Value));

    private sealed record Worker(WaitingCase.Worker Plan, LeaseService Service)
    {
        /// <summary>The running jobs, by the time at which they finish.</summary>
        public PriorityQueue<(LeaseToken Token, int Kind), long> Jobs { get; } = new();

        public Task<LeaseOutcome>? Lease { get; set; }

        public Task Ack { get; set; } = Task.CompletedTask;

        public long PollAtMs { get; set; }

        public long NextDueMs(long nowMs) =>
            Math.Min(
                PollAtMs > nowMs ? PollAtMs : long.MaxValue,
                Jobs.TryPeek(out _, out long doneAtMs) ? doneAtMs : long.MaxValue
            );
    }
}
