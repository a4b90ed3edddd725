using System.Net;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using Entry = RaftQueue.Consensus.LogEntry;

namespace RaftQueue.PeerOnDotNext.Node;

/// <summary>A node of a cluster that uses DotNext for consensus, log and networking.</summary>
internal sealed class Peer
{
    private const int LogChunkBytes = 16 << 20;

    private readonly PeerSettings _settings;
    private readonly Incarnation _self;
    private readonly WriteAheadLog _log;
    private readonly RaftCluster _cluster;
    private long _requests;

    private Peer(PeerSettings settings, Incarnation self, JobState state)
    {
        (_settings, _self, State) = (settings, self, state);
        var options = new WriteAheadLog.Options
        {
            Location = Path.Combine(settings.Directory, "log"),
            ChunkSize = LogChunkBytes,
            // Private memory measured twice as fast as DotNext's other memory management strategy.
            MemoryManagement = WriteAheadLog.MemoryManagementStrategy.PrivateMemory,
        };
        _log = settings.Unmodified ? new WriteAheadLog(options, state) : new FlushedLog(options, state);
        _cluster = new RaftCluster(Configuration(settings)) { AuditTrail = _log };
        _cluster.LeaderChanged += (_, _) => LeaderChanged?.Invoke();
    }

    public event Action? LeaderChanged;

    public JobState State { get; }

    public bool IsLeader => !_cluster.LeadershipToken.IsCancellationRequested;

    /// <summary>Gets the id of the known leader, or 0 if there is none.</summary>
    public int Leader =>
        IsLeader ? _settings.Id
        : _cluster.Leader?.EndPoint is IPEndPoint endPoint ? _settings.IdOf(endPoint)
        : 0;

    /// <summary>
    /// Gets the index of the last log entry, converted to the job store's numbering, which omits DotNext's internal entries.
    /// </summary>
    public long LastIndex => State.Applied.Index + _log.LastEntryIndex - _log.LastAppliedIndex;

    public long CommitIndex => State.Applied.Index + _log.LastCommittedEntryIndex - _log.LastAppliedIndex;

    /// <summary>Gets whether the node has started its cluster transport and is reachable by its peers.</summary>
    public bool HasJoined { get; private set; }

    /// <summary>Opens the node with its saved state, without joining the cluster.</summary>
    public static async Task<Peer> OpenAsync(PeerSettings settings)
    {
        var self = new Incarnation((ulong)Random.Shared.NextInt64(1, long.MaxValue));
        var snapshots = new DirectoryInfo(Path.Combine(settings.Directory, "snapshots"));
        var state = new JobState(snapshots, self, settings.SnapshotEvery, settings.SnapshotPaddingMiB);
        await state.RestoreAsync(); // restore the snapshot first, because the constructor of DotNext's log needs it
        return new Peer(settings, self, state);
    }

    public async Task JoinAsync()
    {
        await _cluster.StartAsync(CancellationToken.None);
        HasJoined = true;
    }

    /// <summary>Waits until a leader is known. Throws <see cref="TimeoutException"/> on timeout.</summary>
    public async Task WaitForLeaderAsync(TimeSpan timeout, CancellationToken token)
    {
        if (Leader == 0)
            await _cluster.WaitForLeaderAsync(timeout, token);
    }

    /// <summary>
    /// Returns the command's result once it is committed and applied on this node, or null if the outcome is unknown.
    /// </summary>
    public async Task<byte[]?> SubmitAsync(CommandType type, ReadOnlyMemory<byte> body)
    {
        ulong request = (ulong)Interlocked.Increment(ref _requests);
        byte[] entry = new byte[EntryHeader.Size + CommandFrame.HeaderSize + body.Length];
        new CommandFrame((ushort)type, _self, request, body.Span).Write(entry.AsSpan(EntryHeader.Size));
        long term = _cluster.Term;
        Entry.Seal(
            default,
            new Term(term),
            LogIndex.Zero.Next,
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            entry,
            commandCount: 1,
            ClusterVersions.Newest
        );
        State.Expect(request);
        try
        {
            await _cluster.ReplicateAsync(new BinaryLogEntry { Term = term, Content = entry }, CancellationToken.None);
        }
        catch (Exception exception)
            when (exception is NotLeaderException or OperationCanceledException or InvalidOperationException)
        {
            return State.Take(request);
        }

        return State.Take(request);
    }

    /// <summary>
    /// Creates the cluster configuration with a static list of all members. If one node instead bootstrapped the cluster and
    /// added the others, that node would forget the added members when it took its first snapshot.
    /// </summary>
    private static RaftCluster.TcpConfiguration Configuration(PeerSettings settings)
    {
        var configuration = new RaftCluster.TcpConfiguration(settings.EndPointOf(settings.Id))
        {
            ColdStart = false,
            ConfigurationStorage = null,
            RequestTimeout = TimeSpan.FromMilliseconds(settings.RequestTimeoutMs),
            LowerElectionTimeout = settings.ElectionMs,
            UpperElectionTimeout = 2 * settings.ElectionMs,
            HeartbeatThreshold = settings.HeartbeatThreshold,
        };
#if DOTNEXT5
        var members = configuration.UseInMemoryConfigurationStorage().CreateActiveConfigurationBuilder();
#else
        var members = (
            (InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage!
        ).CreateInitialConfigurationBuilder();
#endif
        for (int id = 1; id <= settings.Nodes; id++)
            members.Add(settings.EndPointOf(id));
        members.Build();
        return configuration;
    }
}
