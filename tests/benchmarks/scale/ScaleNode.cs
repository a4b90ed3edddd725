using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>A node that may have a memory limit, in a control group of its own, and an emulated network disk.</summary>
internal sealed class ScaleNode(ScaleOptions options, string program, string directory, int id, int nodes, string settings = "")
    : ProcessNode(program, directory, id, EndpointsOf(options, nodes), $"\"MemoryBudgetMiB\": {options.BudgetMiB}, {settings}")
{
    private string? _group;

    /// <summary>Gets the reads per second of the emulated disk (networkdisk.c), or null for the machine's own disk.</summary>
    public long? Iops { get; init; } = options.Iops;

    /// <summary>Gets the emulated disk's requests so far, and how many of them were not announced.</summary>
    public (long All, long Unannounced) DiskRequests =>
        Iops is not null && File.ReadAllBytes(CountersFile) is var bytes
            ? (BitConverter.ToInt64(bytes), BitConverter.ToInt64(bytes, sizeof(long)))
            : default;

    private string CountersFile => $"{DataDirectory}.requests";

    public override void Dispose()
    {
        base.Dispose();
        if (_group is not null)
            Directory.Delete(_group);
    }

    protected override IReadOnlyList<string> Command()
    {
        List<string> command = [];
        if (options.MemoryLimitMiB is { } limitMiB)
            command.AddRange("sh", "-ec", "echo $$ >\"$0/cgroup.procs\"; exec \"$@\"", _group ??= CreateGroup(limitMiB));
        if (Iops is not null)
        {
            // The recommended memory limit leaves about this share of the budget for the page cache.
            command.AddRange("env", $"LD_PRELOAD={options.Directory}/networkdisk.so", $"NETWORKDISK_IOPS={Iops}");
            command.AddRange($"NETWORKDISK_CACHE_MIB={options.BudgetMiB * 2 / 5}", $"NETWORKDISK_COUNTERS={CountersFile}");
        }

        return [.. command, .. base.Command()];
    }

    private static NodeEndpoints[] EndpointsOf(ScaleOptions options, int nodes) =>
        [.. Enumerable.Range(options.Port, nodes).Select(port => new NodeEndpoints("127.0.0.1", port, port + 1000))];

    /// <summary>With version 1, the group is a child of this process's own, whose limits then still apply.</summary>
    private string CreateGroup(long limitMiB)
    {
        string? own = File.ReadLines("/proc/self/cgroup")
            .Select(line => line.Split(':', 3))
            .FirstOrDefault(fields => fields[1] == "memory")
            ?[2];
        string group = $"/sys/fs/cgroup{(own is null ? "" : $"/memory{own}")}/raftqueue-scale-{Environment.ProcessId}-{Id}";
        Directory.CreateDirectory(group);
        File.WriteAllText($"{group}/{(own is null ? "memory.max" : "memory.limit_in_bytes")}", $"{limitMiB}M");
        return group;
    }
}
