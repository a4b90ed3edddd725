using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>A node with default settings in its own control group, which may be of either version.</summary>
internal sealed class ThrottledNode(
    string scratch,
    string folder,
    string group,
    int id,
    NodeEndpoints[] endpoints,
    string settings
) : ProcessNode($"{scratch}/bin/raftqueue", folder, id, endpoints, settings)
{
    private const int PeriodMicroseconds = 25_000;

    /// <summary>Determines what the node sees of the machine, and whether <see cref="DelaySyncs"/> has an effect.</summary>
    public required Row Row { get; init; }

    private string ControlFile => $"{DataDirectory}.slowdisk";

    /// <summary>Sets the quota. The high weight makes it a floor too, so that the callers' own load matters little.</summary>
    public void SetCores(double cores)
    {
        int quota = (int)(cores * PeriodMicroseconds);
        if (File.Exists($"{group}/cpu.max"))
        {
            File.WriteAllText($"{group}/cpu.weight", "1600");
            File.WriteAllText($"{group}/cpu.max", $"{quota} {PeriodMicroseconds}");
            return;
        }

        File.WriteAllText($"{group}/cpu.shares", "16384");
        File.WriteAllText($"{group}/cpu.cfs_period_us", $"{PeriodMicroseconds}");
        File.WriteAllText($"{group}/cpu.cfs_quota_us", $"{quota}");
    }

    /// <summary>Delays each sync, through slowdisk.c of the gray suite.</summary>
    public void DelaySyncs(int delayMs)
    {
        // The node has mapped the file, so it must not be truncated.
        using FileStream control = File.OpenWrite(ControlFile);
        control.Write([.. BitConverter.GetBytes(delayMs), .. new byte[2 * sizeof(int)]]);
    }

    public override void Start()
    {
        DelaySyncs(0);
        base.Start();
    }

    protected override IReadOnlyList<string> Command()
    {
        const string Certificate = "--Kestrel:Certificates:Default";
        string[] tls = [$"{Certificate}:Path={scratch}/node.crt", $"{Certificate}:KeyPath={scratch}/node.key"];
        return
        [
            "sh",
            "-ec",
            "echo $$ >\"$0/cgroup.procs\"; exec env \"$@\"",
            group,
            $"DOTNET_PROCESSOR_COUNT={Row.VisibleCores}",
            .. Row.HasSlowDisks ? (string[])[$"LD_PRELOAD={scratch}/slowdisk.so", $"SLOWDISK_CONTROL={ControlFile}"] : [],
            .. Row.HidesSchedstat ? (string[])[$"LD_PRELOAD={scratch}/noschedstat.so"] : [],
            .. base.Command(),
            .. Endpoints.Scheme == "https" ? tls : [],
        ];
    }
}
