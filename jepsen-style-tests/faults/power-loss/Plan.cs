namespace RaftQueue.PowerLoss;

/// <summary>A new cluster and the cuts that it must survive.</summary>
internal sealed record Plan(int Seed, int Nodes, FileSystem FileSystem, IReadOnlyList<Cut> Cuts)
{
    public const string QuorumMemory = "quorum-memory";
    public const string NoFlushes = "no-flushes";

    /// <summary>The name of the unsafe configuration, or null if the cluster has the default settings.</summary>
    public string? Control { get; private init; }

    public string Settings => Control == QuorumMemory ? $"\"Durability\": \"{QuorumMemory}\"," : "";

    public string Name => $"{Control ?? FileSystem.Type}-nodes{Nodes}-seed{Seed}";

    public string Command =>
        $"jepsen-style-tests/faults/power-loss/run.sh --seed {Seed} --nodes {Nodes} "
        + (Control is null ? $"--cuts {Cuts.Count} --file-system {FileSystem.Type}" : $"--control {Control}");

    public static Plan Draw(int seed, int nodes, FileSystem fileSystem, int cuts) =>
        new(seed, nodes, fileSystem, Cut.Draw(seed, nodes, cuts));

    /// <summary>Returns a plan that loses confirmed jobs, but leaves the file system intact so that the nodes restart.</summary>
    public static Plan ForControl(string control, int seed, int nodes)
    {
        var cut = new Cut(Moment.Load, Node: 1, Flush: 0, KeepPercent: 0, Tears: false);
        return control == NoFlushes
            ? new(seed, nodes, FileSystem.WithoutFlushes, [cut]) { Control = control }
            : new(seed, nodes, FileSystem.Ext4, [cut, cut with { Flush = 2 }, cut]) { Control = control };
    }
}
