using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// One node of a <see cref="SimulatedCluster"/>: a disk that survives restarts, and a process that may be running.
/// </summary>
internal sealed class SimulatedNode(NodeId id, FakeDisk disk, FakeClock clock)
{
    private FakeDisk _disk = disk;
    private ManualLoopHost? _loops;
    private long _pastSlices;
    private long _pastOperations;
    private long _pastErrors;
    private ulong _pastDigest;
    private long _pastReadErrors;
    private long _errorsBefore;
    private long _readErrorsBefore;
    private long _pastEvictions;
    private Node? _node;
    private Func<string>? _lastLoop;

    /// <summary>The node's wall and monotonic clocks, which may be offset or drift from the simulator's shared clock.</summary>
    public SimulatedClock Clock { get; } = new(clock);

    /// <summary>The process is suspended until this time.</summary>
    public long PausedUntilMicroseconds { get; set; }

    /// <summary>Suspends the machine: nothing runs, and its monotonic clock stops.</summary>
    public void Sleep(long ms)
    {
        Pause(ms);
        if (AwakeSinceMicroseconds <= clock.MonotonicMicroseconds)
            AsleepSinceMicroseconds = clock.MonotonicMicroseconds;
        AwakeSinceMicroseconds = Math.Max(AwakeSinceMicroseconds, clock.MonotonicMicroseconds + (ms * 1000));
        Clock.SleepUntil(AwakeSinceMicroseconds);
    }

    public void Pause(long ms) =>
        PausedUntilMicroseconds = Math.Max(PausedUntilMicroseconds, clock.MonotonicMicroseconds + (ms * 1000));

    /// <summary>Makes every sync of the running process take the time that <paramref name="latencyMs"/> returns.</summary>
    public void DelaySyncs(Func<long> latencyMs)
    {
        ManualLoopHost loops = Loops!;
        loops.AllowBlocking(Loop.Log);
        Disk.BeforeSync = () =>
        {
            if (Loops == loops && latencyMs() is > 0 and long ms)
                loops.Block(ms * 1000);
        };
    }

    /// <summary>Ends any pause or sleep.</summary>
    public void Wake()
    {
        PausedUntilMicroseconds = 0;
        if (AwakeSinceMicroseconds > clock.MonotonicMicroseconds)
            Clock.SleepUntil(AwakeSinceMicroseconds = clock.MonotonicMicroseconds);
    }

    /// <summary>When the last sleep began.</summary>
    public long AsleepSinceMicroseconds { get; private set; }

    /// <summary>When the last sleep ends or ended.</summary>
    public long AwakeSinceMicroseconds { get; private set; }

    public bool IsPaused => clock.MonotonicMicroseconds < PausedUntilMicroseconds;

    public long NextDueMicroseconds =>
        Math.Max(PausedUntilMicroseconds, Clock.ToTrue(_loops?.NextDueMicroseconds ?? long.MaxValue));

    public NodeId Id => id;

    /// <summary>The release that the node's next process runs; see <see cref="Releases"/>.</summary>
    public byte InstalledRelease { get; set; } = ClusterVersions.Newest;

    /// <summary>The number of times the node was started.</summary>
    public int Lives { get; private set; }

    /// <summary>
    /// The parts of the disk in which the current process may find injected corruption, whether it was present at startup or
    /// injected since. The checkers accept a failure of the node that this corruption can explain.
    /// </summary>
    public CorruptedParts CorruptedParts { get; set; }

    /// <summary>
    /// Whether a disk operation has failed since the node's latest start began. If so, the checkers accept that this process
    /// stops or fails to start.
    /// </summary>
    public bool HasFailed => DiskErrors > _errorsBefore;

    /// <summary>
    /// Whether a read failed since the latest start began, so that data on disk may have been treated as missing.
    /// </summary>
    public bool HasFailedToRead => _pastReadErrors + _disk.ReadErrors > _readErrorsBefore;

    /// <summary>
    /// The random value of the last injected disk error, which selects what happens when the error stops the node. If it is even,
    /// the machine loses power; otherwise only the process dies.
    /// </summary>
    public ulong FailSalt { get; set; } = 1;

    /// <summary>Whether the node is unreachable for clients, while peers still reach it.</summary>
    public bool IsCutFromClients { get; set; }

    /// <summary>The number of times all client connections to the node broke.</summary>
    public int ClientBreaks { get; set; }

    public FakeDisk Disk
    {
        get => _disk;
        set
        {
            _pastOperations += _disk.Operations;
            _pastErrors += _disk.Errors;
            _pastReadErrors += _disk.ReadErrors;
            _pastDigest = SplitMix64.Mix(_pastDigest ^ _disk.Digest);
            _disk.Release();
            _disk = value;
        }
    }

    /// <summary>The number of failed operations on all of the node's disks.</summary>
    public long DiskErrors => _pastErrors + _disk.Errors;

    public Node? Node
    {
        get => _node;
        set
        {
            _pastEvictions += EvictionsOf(_node);
            _node = value;
        }
    }

    public ManualLoopHost? Loops
    {
        get => _loops;
        set
        {
            _pastSlices += _loops?.Slices ?? 0;
            _pastDigest = SplitMix64.Mix(_pastDigest ^ (_loops?.Digest ?? 0));
            _loops?.StopAll();
            _loops = value;
        }
    }

    /// <summary>A function that names the event loop that ran last on this node, for livelock reports.</summary>
    public Func<string> LastLoop => _lastLoop ??= () => $"the {_loops?.LastLoop} loop of node {id}";

    public bool IsRunning => Node is not null;

    /// <summary>The number of pages evicted from memory, across all restarts.</summary>
    public long Evictions => _pastEvictions + EvictionsOf(Node);

    /// <summary>The number of loop iterations and disk operations, across all restarts.</summary>
    public long Events => _pastSlices + (_loops?.Slices ?? 0) + _pastOperations + _disk.Operations;

    /// <summary>
    /// A hash of every loop iteration and disk operation of this node, including the written data. It is used to check that runs
    /// are deterministic.
    /// </summary>
    public ulong Digest => SplitMix64.Mix(_pastDigest ^ _disk.Digest ^ SplitMix64.Mix(_loops?.Digest ?? 0));

    /// <summary>
    /// Records that the node's process is starting, and returns how many times it has been started, including this time.
    /// </summary>
    public int BeginLife()
    {
        _errorsBefore = DiskErrors;
        _readErrorsBefore = _pastReadErrors + _disk.ReadErrors;
        CorruptedParts = StoredCopies.CorruptionOn(_disk);
        return ++Lives;
    }

    private static long EvictionsOf(Node? node) => node?.Parts.Applies.Sum(shard => shard.State.Pages.Counters.Evictions) ?? 0;
}
