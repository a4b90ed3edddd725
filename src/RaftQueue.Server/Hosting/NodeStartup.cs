using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Observability;
using RaftQueue.Storage;
using RaftQueue.Transport;

namespace RaftQueue.Server.Hosting;

/// <summary>Starts a node with production dependencies: the system's disk, clocks, threads and TCP.</summary>
internal static class NodeStartup
{
    private const long PagesPerMiB = 256;

    private static readonly long UnsetKeepDeadMs = new ReplicatedSettings().DefaultKeepDeadMs;

    /// <summary>Opens the data directory and starts the node and its peer network.</summary>
    /// <param name="failed">Called on a bug or a disk failure. The process must then exit.</param>
    /// <exception cref="NodeStartException">The data directory or the peer address cannot be used.</exception>
    public static Node Start(ServerOptions options, ILogger logger, IClock clock, Action<Exception> failed)
    {
        var loops = new ThreadLoopHost(clock, (loop, exception) =>
        {
            ServerLog.LoopFailed(logger, exception, loop);
            failed(exception);
        });
        IDisk disk = SystemDisk.Create();
        if (disk is PortableDisk)
            ServerLog.PortableDisk(logger);
        var environment = new NodeEnvironment(
            disk,
            clock,
            loops,
            new SystemRandomSource(),
            new NodeLog(logger),
            transfers => options.IsEmbedded ? new NodePeers(new NoPeers(), new NoPeers()) : Connect(options, transfers, failed),
            WarmsUpJit: RuntimeFeature.IsDynamicCodeCompiled,
            TrustsWallClock: options.TestClock is not null,
            Cores: Environment.ProcessorCount
        );
        long volumeBytes = StateLimit.VolumeBytes(options.DataDirectory);
        long fittingMiB = StateLimit.FittingMiB(volumeBytes, options.Shards);
        if (options.MaxStateMiB > fittingMiB)
            ServerLog.StateLimitTooLarge(logger, options.MaxStateMiB.Value, volumeBytes >> 20, fittingMiB);
        int? derivedMiB = options.MaxStateMiB is null ? StateLimit.DefaultMiB(volumeBytes, options.Shards) : null;
        return Node.Start(ToNodeOptions(options) with { DerivedMaxStateMiB = derivedMiB }, environment);
    }

    private static NodePeers Connect(ServerOptions options, ITransferSource transfers, Action<Exception> failed)
    {
        try
        {
            var network = new TcpPeerNetwork(
                new TransportOptions
                {
                    Self = new NodeId(options.NodeId),
                    ListenAddress = options.Peer,
                    Tls = options.PeerTls is { } certificate ? () => certificate.Tls : null,
                    Secret = options.ClusterSecret,
                    OnUnexpectedError = failed,
                }
            )
            {
                TransferSource = transfers,
            };
            return new NodePeers(network, network.Transfers);
        }
        catch (System.Net.Sockets.SocketException exception)
        {
            throw new NodeStartException(
                $"RaftQueue:Peer is \"{options.Peer}\", but the node cannot listen there: {exception.Message}",
                exception
            );
        }
    }

    public static NodeOptions ToNodeOptions(ServerOptions options) =>
        new()
        {
            ClusterId = options.ClusterId,
            NodeId = new NodeId(options.NodeId),
            DataDirectory = options.DataDirectory,
            PeerListen = options.Peer,
            HttpAdvertised = options.Members.FirstOrDefault(member => member.Id == options.NodeId)?.Http ?? "",
            Meter = options.Meter,
            IsOnlyCopy = options.IsEmbedded,
            Join = options.Join,
            MembersMoved = options.MembersMoved,
            Members = [.. options.Members.Select(member => new MemberOptions(new NodeId(member.Id), member.Peer, member.Http))],
            Shards = options.Shards,
            MaxClusterVersion = options.MaxClusterVersion,
            WalSegmentBytes = options.WalSegmentBytes,
            MaxUncommittedBytes = options.WalSegmentBytes / 8,
            HeartbeatMs = options.HeartbeatMs,
            ElectionTimeoutMs = options.ElectionTimeoutMs,
            Durability = options.QuorumMemory ? Durability.QuorumMemory : Durability.QuorumFsync,
            MemoryBudgetMiB = options.MemoryBudgetMiB,
            MaxPendingRequests = options.MaxPendingRequests,
            MaxPendingBytes = (long)options.MaxPendingMiB << 20,
            LeaderWaitMs = options.LeaderWaitMs,
            RequestTimeoutMs = options.RequestTimeoutMs,
            SharedSettings = SharedSettings(options),
            Settings = new ReplicatedSettings
            {
                StateHighWaterPages = (options.MaxStateMiB ?? StateLimit.MaxDefaultMiB) * PagesPerMiB,
                IdempotencyWindowMs = options.IdempotencyWindowMs,
                MaxIdempotencyKeys = options.MaxIdempotencyKeys,
                MaxQueues = MaxQueuesPerShard(options.MaxQueues, options.Shards),
                DefaultKeepMs = options.DefaultKeepMs,
                DefaultKeepDeadMs = options.DefaultKeepDeadMs ?? UnsetKeepDeadMs,
                IsDefaultKeepDeadSet = options.DefaultKeepDeadMs is not null,
                DefaultKeepFinished = options.DefaultKeepFinished,
                DefaultMaxAttempts = options.DefaultMaxAttempts,
                DefaultLeaseMs = options.DefaultLeaseMs,
            },
        };

    /// <summary>
    /// Returns the queue limit for one shard. Queue names hash unevenly to shards, so each shard allows eight standard deviations
    /// more than its share of <paramref name="total"/>. In practice no queue is then rejected before the total is reached, but
    /// the cluster may slightly exceed the total.
    /// </summary>
    internal static long MaxQueuesPerShard(long total, int shards)
    {
        double share = (double)total / shards;
        return Math.Min(total, (long)Math.Ceiling(share + (8 * Math.Sqrt(share)) + 8));
    }

    /// <summary>Returns the settings of which only the leader's value applies, and the limits that must be equal.</summary>
    private static Dictionary<string, string> SharedSettings(ServerOptions options)
    {
        var settings = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            [nameof(options.IdempotencyWindowMs)] = Text(options.IdempotencyWindowMs),
            [nameof(options.MaxIdempotencyKeys)] = Text(options.MaxIdempotencyKeys),
            [nameof(options.MaxQueues)] = Text(options.MaxQueues),
            [nameof(options.DefaultKeepMs)] = Text(options.DefaultKeepMs),
            [nameof(options.DefaultKeepDeadMs)] = Text(options.DefaultKeepDeadMs ?? UnsetKeepDeadMs),
            [nameof(options.DefaultKeepFinished)] = Text(options.DefaultKeepFinished),
            [nameof(options.DefaultMaxAttempts)] = Text(options.DefaultMaxAttempts),
            [nameof(options.DefaultLeaseMs)] = Text(options.DefaultLeaseMs),
            ["Limits:PayloadBytes"] = Text(options.Limits.PayloadBytes),
            ["Limits:ResultBytes"] = Text(options.Limits.ResultBytes),
        };
        if (options.MaxStateMiB is { } maxStateMiB)
            settings[nameof(options.MaxStateMiB)] = Text(maxStateMiB);
        // A node of 1.2.0 reports this number for an absent setting, so the absence needs a name that such a node lacks.
        if (options.DefaultKeepDeadMs is null || options.DefaultKeepDeadMs == UnsetKeepDeadMs)
            settings[$"The use of {nameof(options.DefaultKeepDeadMs)}"] = options.DefaultKeepDeadMs is null ? "not set" : "set";
        return settings;

        static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);
    }
}
