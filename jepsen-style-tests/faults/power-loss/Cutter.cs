using System.Globalization;
using RaftQueue.Harness;

namespace RaftQueue.PowerLoss;

/// <summary>Brings a stopped cluster to a <see cref="Moment"/> and cuts its power.</summary>
internal sealed class Cutter(Cluster cluster, Disks disks, Producer producer, FileSystem fileSystem)
{
    private const int JobsBeforeCut = 20;
    private const int CheckpointsToTrimLog = 3;
    private const int KilledExitCode = 128 + Signals.Kill;

    /// <summary>Returns the bytes that the disks lost. Afterwards, the nodes are stopped and the disks are mounted.</summary>
    public long Run(Cut cut)
    {
        ClusterNode node = cluster.All[cut.Node - 1];
        if (cut.Moment is Moment.FirstStart or Moment.Bootstrap or Moment.Recovery)
            Start();
        else
            StartAndWork();
        if (cut.Moment == Moment.Crash)
        {
            cluster.KillAll();
            Start();
        }

        if (cut.Moment is Moment.ReplacedNode or Moment.Transfer)
            Replace(node);
        if (cut.Moment is Moment.Bootstrap or Moment.Transfer)
            AwaitFile(node, cut.Moment == Moment.Bootstrap ? "bootstrap" : "checkpoint.fetching");
        disks.Arm(cluster, cut, Marker(cut.Moment, node));
        Wait.Until($"the power fails at {cut}", () => Approach(cut.Moment));
        if (cluster.All.FirstOrDefault(each => each.WaitForExit() != KilledExitCode) is { } exited)
            throw Exited(exited);
        return disks.RestorePower(cut);
    }

    /// <summary>Starts the nodes, and waits until all are ready and have confirmed new jobs.</summary>
    public void StartAndWork()
    {
        Start();
        Await("all nodes are ready", () => cluster.All.All(node => node.TryGet("/healthz/ready", out _)));
        // Without this, the cut would undo the creation of the cluster, instead of only its newest jobs.
        if (fileSystem == FileSystem.WithoutFlushes)
            disks.WriteBack();
        for (int job = 0; job < JobsBeforeCut; job++)
            Await("a job is confirmed", producer.Enqueue);
    }

    /// <summary>Returns the text that reaches the disk when the moment begins, or "" if it has already begun.</summary>
    private static string Marker(Moment moment, ClusterNode node) =>
        moment switch
        {
            Moment.NewSegment => $"{NewestSegment(node) + 1:D12}.seg",
            Moment.Superblock => "RQPAGES",
            _ => "",
        };

    private static long NewestSegment(ClusterNode node) =>
        Directory
            .GetFiles(Path.Combine(node.DataDirectory, "wal"), "*.seg")
            .Max(path => long.Parse(Path.GetFileNameWithoutExtension(path), CultureInfo.InvariantCulture));

    private static IOException Exited(ClusterNode node) =>
        new($"Node {node.Id} exited with {node.WaitForExit()}: {File.ReadLines(node.LogFile).LastOrDefault()}");

    private void Start()
    {
        foreach (ClusterNode node in cluster.All)
            node.Start();
    }

    /// <summary>Sends requests that cause flushes, and returns whether the power has failed.</summary>
    private bool Approach(Moment moment)
    {
        if (moment is Moment.Checkpoint or Moment.Superblock)
            producer.Checkpoint();
        if (moment == Moment.NewSegment)
            producer.FillLog();
        producer.Enqueue();
        // The order matters: a node that stopped while the power was still on was not killed by the cut.
        ClusterNode? stopped = cluster.All.FirstOrDefault(node => !node.IsRunning);
        bool hasPower = disks.HasPower;
        return hasPower && stopped is not null ? throw Exited(stopped) : !hasPower;
    }

    private void Replace(ClusterNode node)
    {
        for (int checkpoint = 0; checkpoint < CheckpointsToTrimLog; checkpoint++)
            Await("a checkpoint is written", producer.Checkpoint);
        node.Send(Signals.Kill);
        node.WaitForExit();
        Directory.Delete(node.DataDirectory, recursive: true);
        Tool.Run("sync", ["--file-system", Path.GetDirectoryName(node.DataDirectory)!]);
        node.Start();
    }

    // A file can come and go between two polls. The cut then follows once the node is ready.
    private void AwaitFile(ClusterNode node, string name) =>
        Await($"node {node.Id} creates the file {name}", () =>
            File.Exists(Path.Combine(node.DataDirectory, "shard-0", name)) || node.TryGet("/healthz/ready", out _)
        );

    private void Await(string description, Func<bool> condition) =>
        Wait.Until(description, () =>
            cluster.All.FirstOrDefault(node => !node.IsRunning) is { } stopped ? throw Exited(stopped) : condition()
        );
}
