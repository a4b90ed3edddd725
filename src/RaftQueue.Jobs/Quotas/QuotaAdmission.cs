using System.Runtime.InteropServices;
using System.Text;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Decides whether new work fits into its quotas. Work that must be accepted or refused as a whole starts with
/// <see cref="Begin"/>, and adds its demands one queue at a time.
/// </summary>
internal sealed class QuotaAdmission(ShardState state)
{
    /// <summary>While space is short, follow-up jobs may take a quota to this multiple of its <c>maxBytes</c>.</summary>
    private const int OverdraftFactor = 2;

    private readonly Demand _wanted = new();
    private readonly Demand _wantedRemotely = new();

    // What the current command has already sent to other shards, and which no usage includes yet.
    private readonly Demand _sent = new();
    private RemoteUsage? _remote;

    /// <summary>Whether the current command has an item that must be repeated once there is room.</summary>
    public bool HasDeferredItem { get; set; }

    public bool HasQuotas => !state.Quotas.Table.IsEmpty;

    /// <summary>Whether the current command would create a queue in another shard.</summary>
    public bool CreatesRemoteQueue => _remote is { MissingQueues.Count: > 0 };

    /// <inheritdoc cref="RemoteUsage.AreParentsLeased"/>
    public bool AreParentsLeased => _remote is { AreParentsLeased: true };

    /// <summary>Takes the envelope's <see cref="RemoteUsage"/>, if any. Returns false if it is malformed.</summary>
    public bool TryBeginCommand(ReadOnlySpan<byte> remoteUsage) =>
        remoteUsage.IsEmpty || (_remote = RemoteUsage.Read(remoteUsage)) is not null;

    public void EndCommand()
    {
        (_remote, HasDeferredItem) = (null, false);
        _sent.Clear();
    }

    /// <summary>Returns whether any quota applies to a queue, so that callers can skip estimating their demand.</summary>
    public bool AppliesTo(ReadOnlySpan<byte> queue) => HasQuotas && state.Quotas.Table.Matching(queue).Length > 0;

    /// <summary>Returns how many more bytes a queue may store, or null if no quota bounds them.</summary>
    public long? RoomIn(ReadOnlySpan<byte> queue) =>
        state.Quotas.Table.Matching(queue).Min(row => row.Quota.MaxBytes - (row.Local + RemoteUsageOf(row)).Bytes);

    /// <summary>Checks work that concerns one queue. See <see cref="Add"/>.</summary>
    public ResultCode Check(ReadOnlySpan<byte> queue, long bytes, bool isLocal = true, long? roomBytes = null)
    {
        Begin();
        return Add(queue, bytes, isLocal, roomBytes);
    }

    public void Begin()
    {
        _wanted.Clear();
        _wantedRemotely.Clear();
    }

    /// <summary>
    /// Demands bytes in a queue, and the queue itself if it does not exist. A demand for nothing is accepted even if the quota is
    /// already exceeded.
    /// </summary>
    /// <param name="queue">The queue's name.</param>
    /// <param name="bytes">The estimated growth, which may be negative.</param>
    /// <param name="isLocal">Whether the queue belongs to this shard.</param>
    /// <param name="roomBytes">A further bound on the bytes, which applies as long as a quota with <c>maxBytes</c> does.</param>
    public ResultCode Add(ReadOnlySpan<byte> queue, long bytes, bool isLocal = true, long? roomBytes = null) =>
        HasQuotas
            ? AddToQuotas(queue, bytes, isLocal, CreatedQueue(queue, isLocal), maxBytesFactor: 1, roomBytes)
            : ResultCode.Ok;

    /// <summary>Demands a follow-up job. If its queue does not exist, the queue must also fit into its shard.</summary>
    /// <param name="limitsBytes">Whether the job may exceed a quota's <c>maxBytes</c> only up to the overdraft.</param>
    public ResultCode AddFollowUp(ReadOnlySpan<byte> queue, long bytes, bool limitsBytes)
    {
        bool isLocal = state.IsOwn(queue);
        string? created = CreatedQueue(queue, isLocal);
        if (created is not null)
        {
            ShardId shard = state.ShardOf(queue);
            _wanted.AddQueues(shard, 1);
            if (!isLocal)
                _wantedRemotely.AddQueues(shard, 1);
            long? free = isLocal ? state.Room.FreeQueues : RoomInShardOf(queue)?.FreeQueues;
            if (_wanted.QueuesByShard[shard] + _sent.QueuesByShard.GetValueOrDefault(shard) > free)
                return ResultCode.TooManyQueues;
        }

        return AddToQuotas(queue, bytes, isLocal, created, limitsBytes ? OverdraftFactor : null, roomBytes: null);
    }

    /// <summary>Returns whether the leader's disk, this shard or the shard of a queue is nearly full.</summary>
    public bool IsSpaceShortFor(ReadOnlySpan<byte> queue) =>
        state.Quotas.Table.IsDiskLow || state.Room.IsNearlyFull || RoomInShardOf(queue) is { IsNearlyFull: true };

    /// <summary>Returns whether this shard, which also stores the jobs that it sends, or a queue's shard is overfull.</summary>
    public bool IsOverfullFor(ReadOnlySpan<byte> queue) => state.Size.IsOverfull || RoomInShardOf(queue) is { IsOverfull: true };

    private ShardRoom? RoomInShardOf(ReadOnlySpan<byte> queue) =>
        _remote is { ByShard.Count: > 0 } && _remote.ByShard.TryGetValue(state.ShardOf(queue).Value, out ShardRoom room)
            ? room
            : null;

    private ResultCode AddToQuotas(
        ReadOnlySpan<byte> queue,
        long bytes,
        bool isLocal,
        string? created,
        int? maxBytesFactor,
        long? roomBytes
    )
    {
        QuotaRow[] rows = state.Quotas.Table.Matching(queue);
        var demand = new QuotaUsage(created is null ? 0 : 1, Math.Max(0, bytes));
        _wanted.Add(rows, demand, created);
        if (!isLocal)
            _wantedRemotely.Add(rows, demand, created);
        (bool hasByteBound, bool exceedsBytes) = (false, false);
        foreach (QuotaRow row in rows)
        {
            QuotaUsage total = row.Local + RemoteUsageOf(row) + _sent.Of(row) + _wanted.Of(row);
            if (demand.Queues > 0 && total.Queues > row.Quota.MaxQueues)
                return ResultCode.QueueQuotaExceeded;
            if (row.Quota.MaxBytes is not { } maxBytes)
                continue;
            bool exceeds = demand.Bytes > 0 && total.Bytes > maxBytes * maxBytesFactor;
            (hasByteBound, exceedsBytes) = (true, exceedsBytes || exceeds);
            if (HistoryPlan.NeedsExtraRoom(demand.Bytes, maxBytes))
                row.Rejected = exceeds ? new(demand.Bytes, state.Entry.Now) : null;
        }

        exceedsBytes |= hasByteBound && demand.Bytes > roomBytes;
        if (hasByteBound)
            state.Entry.Output.ByteQuotaVerdicts.Add(exceedsBytes);
        return exceedsBytes ? ResultCode.ByteQuotaExceeded : ResultCode.Ok;
    }

    /// <summary>Records that the work since <see cref="Begin"/> takes effect. Its local part will count by itself.</summary>
    public void Accept()
    {
        foreach ((QuotaRow row, QuotaUsage demand) in _wantedRemotely.ByQuota)
            _sent.Add([row], demand, created: null);
        _sent.Queues.UnionWith(_wantedRemotely.Queues);
        foreach ((ShardId shard, int count) in _wantedRemotely.QueuesByShard)
            _sent.AddQueues(shard, count);
    }

    /// <summary>Returns the queue's name if this demand is the first that would create the queue, or else null.</summary>
    private string? CreatedQueue(ReadOnlySpan<byte> queue, bool isLocal)
    {
        if (isLocal ? state.Queues.Find(queue) is not null : !CreatesRemoteQueue)
            return null;
        string name = Encoding.ASCII.GetString(queue);
        bool isMissing = isLocal || _remote!.MissingQueues.Contains(name);
        return isMissing && !_wanted.Queues.Contains(name) && !_sent.Queues.Contains(name) ? name : null;
    }

    private QuotaUsage RemoteUsageOf(QuotaRow row) =>
        _remote is not null && _remote.ByPattern.TryGetValue(row.Quota.Pattern, out QuotaUsage usage) ? usage : row.Remote;

    /// <summary>Sums by quota, and the queues to be created. No result depends on the order of a collection.</summary>
    private sealed class Demand
    {
        public Dictionary<QuotaRow, QuotaUsage> ByQuota { get; } = [];

        public HashSet<string> Queues { get; } = [];

        public Dictionary<ShardId, int> QueuesByShard { get; } = [];

        public void AddQueues(ShardId shard, int count) => QueuesByShard[shard] = QueuesByShard.GetValueOrDefault(shard) + count;

        public QuotaUsage Of(QuotaRow row) => ByQuota.GetValueOrDefault(row);

        public void Add(ReadOnlySpan<QuotaRow> rows, QuotaUsage demand, string? created)
        {
            foreach (QuotaRow row in rows)
                CollectionsMarshal.GetValueRefOrAddDefault(ByQuota, row, out _) += demand;
            if (created is not null)
                Queues.Add(created);
        }

        public void Clear()
        {
            ByQuota.Clear();
            Queues.Clear();
            QueuesByShard.Clear();
        }
    }
}
