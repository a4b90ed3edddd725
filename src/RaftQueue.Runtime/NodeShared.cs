using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Storage;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>The state that all loops of a node share. All members are thread-safe.</summary>
internal sealed class NodeShared(NodeOptions options, NodeEnvironment environment, OpenedDirectory directory)
{
    private const int BootShift = 40;

    private long _lastRequest;
    private int _loopsShortOfSpace;
    private int _loopsOutOfSpace;
    private byte _highestClusterVersion;

    public NodeOptions Options { get; } = options;

    public Incarnation Incarnation { get; } = directory.Incarnation;

    /// <summary>
    /// The number of times a node has started on this data directory. It forms the high bits of request numbers, so that they
    /// never repeat.
    /// </summary>
    public ulong Boot { get; } = directory.Boot;

    public IClock Clock { get; } = environment.Clock;

    public INodeLog Log { get; } = environment.Log;

    public WriteAheadLog Wal { get; } = directory.Wal;

    public ReplyTable Replies { get; } = new(options.MaxPendingRequests, options.MaxPendingBytes);

    /// <summary>
    /// Returns a shard's current store, whose members must be thread-safe to be used outside its apply loop. Set before the loops
    /// start.
    /// </summary>
    public Func<ShardId, JobStore> StoreOf { get; set; } = null!;

    /// <summary>The access tokens according to the entries that this node has applied.</summary>
    public AccessTokenSet AccessTokens => StoreOf(default).AccessTokens;

    public ReadTable Reads { get; } = new(options.MaxOpenReads);

    public StopDelays StopDelays { get; } = new();

    public RecentRejections Rejections { get; } = new(environment.Clock);

    /// <summary>Whether the apply code is JIT-compiled before the first entry is applied.</summary>
    public bool WarmsUpJit { get; } = environment.WarmsUpJit;

    /// <summary>Whether the cluster time is exactly this node's wall clock.</summary>
    public bool TrustsWallClock { get; } = environment.TrustsWallClock;

    public WaitingLeaseMemory WaitingLeases { get; } = new();

    /// <summary>
    /// The monotonic time until which background work yields, because a request was recently applied. It covers all shards, which
    /// share the disk and the cores. Any apply loop may write it, and the last write wins.
    /// </summary>
    public long ServesRequestsUntilMicroseconds
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The highest cluster version that this node has applied in any shard.</summary>
    public byte HighestClusterVersion => Volatile.Read(ref _highestClusterVersion);

    /// <summary>Whether there is no disk space for state pages that need to be evicted.</summary>
    public bool StateShortOfSpace => Volatile.Read(ref _loopsShortOfSpace) > 0;

    /// <summary>
    /// Whether the disk is full and state pages have also exhausted the memory allowed beyond the budget. No entries are applied
    /// then, so no requests are accepted.
    /// </summary>
    public bool StateOutOfSpace => Volatile.Read(ref _loopsOutOfSpace) > 0;

    /// <summary>Whether the disk is full, in which case new work is rejected.</summary>
    public bool IsDiskFull => Wal.IsFull || StateShortOfSpace;

    /// <summary>What the host last passed to <see cref="Node.ReportCpuShortage"/>.</summary>
    public bool IsShortOfCpu
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The connections to the other nodes. Set once, before any loop runs.</summary>
    public IPeerNetwork Network { get; set; } = null!;

    /// <summary>
    /// Distinguishes this process from any other process that runs with the same node id. Set once, before any loop runs.
    /// </summary>
    public ulong Process { get; set; }

    /// <summary>The options for the tasks that callers await.</summary>
    public TaskCreationOptions CompletionOptions { get; } =
        environment.InlineCompletions ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously;

    public NodeId Self => Options.NodeId;

    /// <summary>
    /// Returns whether a request number was issued by this process rather than by an earlier one on the same directory.
    /// </summary>
    public bool IsFromCurrentBoot(ulong requestNumber) => requestNumber >> BootShift == Boot;

    /// <summary>
    /// The value above which this process numbers its requests. Earlier processes that ran on the same data directory used only
    /// lower numbers.
    /// </summary>
    public ulong FirstNumber => Boot << BootShift;

    /// <summary>The most recently issued request number, or <see cref="FirstNumber"/> if none has been issued.</summary>
    public ulong LastRequestNumber => FirstNumber | (ulong)Interlocked.Read(ref _lastRequest);

    public ulong NextRequestNumber() => FirstNumber | (ulong)Interlocked.Increment(ref _lastRequest);

    public void CountLoopsShortOfSpace(int change) => Interlocked.Add(ref _loopsShortOfSpace, change);

    /// <summary>Changes the number of apply loops that are paused by a full disk, and returns the new number.</summary>
    public int CountLoopsOutOfSpace(int change) => Interlocked.Add(ref _loopsOutOfSpace, change);

    public void RaiseHighestClusterVersion(byte version)
    {
        for (byte seen = HighestClusterVersion; seen < version; seen = HighestClusterVersion)
            Interlocked.CompareExchange(ref _highestClusterVersion, version, seen);
    }
}
