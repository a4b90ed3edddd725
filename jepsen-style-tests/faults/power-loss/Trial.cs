using System.Diagnostics;
using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.PowerLoss;

/// <summary>Runs a plan on new disks, and checks the one history that spans all its cuts.</summary>
internal sealed class Trial(string program, string directory, Plan plan, Verdict verdict)
{
    /// <summary>For each cut so far, the bytes that the disks lost.</summary>
    public List<long> LostBytes { get; } = [];

    public int ConfirmedJobs { get; private set; }

    /// <summary>Returns each checker's finding, which is null if its property holds. Other checks go to the verdict.</summary>
    public IReadOnlyList<(string Property, string? Finding)> Run()
    {
        using var disks = new Disks(directory, plan);
        disks.FormatAndMount();
        IReadOnlyList<(string Property, string? Finding)>? findings = null;
        try
        {
            return findings = RunOn(disks);
        }
        finally
        {
            if (plan.Control is null && findings?.All(found => found.Finding is null) != true)
                SaveData();
        }
    }

    private IReadOnlyList<(string Property, string? Finding)> RunOn(Disks disks)
    {
        NodeEndpoints[] endpoints =
        [
            .. Enumerable.Range(1, plan.Nodes).Select(id => new NodeEndpoints("127.0.0.1", 8000 + id, 9000 + id)),
        ];
        using var cluster = new Cluster([
            .. Enumerable.Range(1, plan.Nodes).Select(id => new Node(program, directory, id, endpoints, plan.Settings)),
        ]);
        // A control loses committed entries, so it has no single log, and the responses alone must reveal the loss.
        using LogArchive? archive = plan.Control is null ? new LogArchive(cluster) : null;
        using var run = new HistoryRun(
            cluster,
            verdict,
            directory,
            plan.Name,
            plan.Seed,
            Enumerable.Repeat(cluster.All, 4),
            archive
        );
        run.DrainedQueues.Add(Producer.Queue);
        using var producer = new Producer(cluster, run.Calls, plan.Seed);
        var cutter = new Cutter(cluster, disks, producer, plan.FileSystem);
        foreach (Cut cut in plan.Cuts)
        {
            long start = Stopwatch.GetTimestamp();
            LostBytes.Add(cutter.Run(cut));
            // Only between cuts, because an open file would prevent the unmounting.
            archive?.ReadAll();
            Console.WriteLine(
                $"{plan.Name}: {cut}: {LostBytes[^1]:N0} bytes dropped ({Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s)"
            );
        }

        cutter.StartAndWork();
        (History history, IReadOnlyList<(string Property, string? Finding)> findings) = run.End();
        ConfirmedJobs = history
            .Ok(OperationKind.Enqueue)
            .Count(call => call is { FoundInLog: false, Replayed: false, Jobs: [{ Created: true }] });
        return [.. findings, .. cluster.All.Select(node => ("corruption", FindCorruption(node)))];
    }

    /// <summary>Peers would repair a corrupt node, and so hide from the history that a cut destroyed synced data.</summary>
    private static string? FindCorruption(ClusterNode node) =>
        File.ReadLines(node.LogFile)
            // Every state transfer ends with this count, which includes the unsynced pages of an interrupted transfer.
            .Where(line => !line.Contains("local pages were corrupt", StringComparison.Ordinal))
            .Where(line => line.Contains("corrupt", StringComparison.Ordinal))
            .Select(line => $"node {node.Id} reported corruption: {line}")
            .FirstOrDefault();

    private void SaveData()
    {
        for (int node = 1; node <= plan.Nodes; node++)
            Tool.Run("cp", ["-r", "--sparse=always", Disks.MountPoint(directory, node), Path.Combine(directory, $"node{node}")]);
    }

    private sealed class Node(string program, string directory, int id, NodeEndpoints[] endpoints, string settings)
        : ProcessNode(program, directory, id, endpoints, settings)
    {
        public override string DataDirectory { get; } = Path.Combine(Disks.MountPoint(directory, id), "data");
    }
}
