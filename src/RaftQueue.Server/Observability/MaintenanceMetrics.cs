using System.Diagnostics.Metrics;
using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Observability;

/// <summary>Metrics about the upkeep of a node: its versions, its disk space and its latest backup.</summary>
internal static class MaintenanceMetrics
{
    public static void Add(Meter meter, ServerContext server)
    {
        meter.CreateObservableGauge(
            "raftqueue.build_info",
            static () => new Measurement<int>(1, new KeyValuePair<string, object?>("version", Release.Version)),
            null,
            "Always 1. The label is the release that this node runs."
        );
        meter.CreateObservableGauge<int>(
            "raftqueue.cluster_version",
            () => server.Node.Status().ClusterVersion is not ClusterVersions.None and var version ? [new(version)] : [],
            null,
            "Cluster version that this node has applied in every shard. Absent while the node has no state."
        );
        meter.CreateObservableGauge<int>(
            "raftqueue.cluster_version_max",
            () => server.Node.Status().MaxClusterVersion,
            null,
            "Newest cluster version that this node supports."
        );
        meter.CreateObservableGauge(
            "raftqueue.backup.completed.timestamp",
            () => server.LastBackupAtMs / 1000.0,
            "s",
            "Time at which this node last finished sending a backup; 0 if it has sent none since it started."
        );

        var volume = new DriveInfo(Path.GetFullPath(server.Options.DataDirectory));
        meter.CreateObservableGauge(
            "raftqueue.disk.free",
            () => volume.AvailableFreeSpace,
            "By",
            "Space that this node can still use on the file system of its data directory."
        );
        meter.CreateObservableGauge(
            "raftqueue.disk.size",
            () => volume.TotalSize,
            "By",
            "Size of the file system of this node's data directory."
        );
    }
}
