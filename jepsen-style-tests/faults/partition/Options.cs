using System.CommandLine;
using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Nemesis;

namespace RaftQueue.Partition;

/// <summary>The options given to run.sh, plus those that it adds.</summary>
internal sealed class Options(ParseResult result) : FaultOptions("partition", result)
{
    /// <summary>The number of shards. By default, processes have four. The Compose cluster always has one.</summary>
    public int Shards => Parsed.GetValue<int?>("--shards") ?? (Compose.Length > 0 ? 1 : 4);

    /// <summary>Whether processes connect to each other without TLS, as the Compose cluster always does.</summary>
    public bool IsPlain => Parsed.GetValue<bool>("--plain");

    /// <summary>Whether further workers compete for a cluster-wide limit.</summary>
    public bool HasLimit => Parsed.GetValue<bool>("--limit");

    public IReadOnlyList<FaultKind> Faults =>
        Parsed.GetValue<string>("--faults") is { } names
            ? [.. names.Split(',').Select(KindOf).Distinct()]
            : [.. Enum.GetValues<FaultKind>().Where(kind => kind != FaultKind.Stop && (kind != FaultKind.Ring || Nodes == 5))];

    /// <summary>The name prefix of the network namespaces.</summary>
    public string Network => Parsed.GetValue<string>("--network") ?? "";

    /// <summary>The Docker Compose command; empty if the nodes are plain processes.</summary>
    public string Compose => Parsed.GetValue<string>("--compose") ?? "";

    /// <summary>Parses the command line.</summary>
    /// <exception cref="FormatException">The arguments are invalid.</exception>
    public static Options Parse(IReadOnlyList<string> arguments)
    {
        var options = new Options(
            Parse(
                arguments,
                new Option<bool>("--plain"),
                new Option<bool>("--limit"),
                new Option<string>("--faults"),
                new Option<string>("--network"),
                new Option<string>("--compose")
            )
        );
        if (options is { Shards: > 1, Compose.Length: > 0 })
            throw new FormatException("The Compose cluster has one shard.");
        IEnumerable<FaultKind> requested = options.Faults.Concat(options.Schedule?.Faults.Select(fault => fault.Kind) ?? []);
        if (options.Nodes < 5 && requested.Contains(FaultKind.Ring))
            throw new FormatException("A ring requires --nodes 5.");
        options.RequireTargets(workers: 0);
        return options;
    }

    /// <summary>Returns the schedule that FsCheck generates from the seed.</summary>
    public Schedule DrawSchedule() =>
        Schedule.Generate([.. Faults.Select(FaultsOf)], Seconds).Sample(1, Schedule.RandomOf(Seed), 1).Single();

    /// <summary>Returns the command that replays these faults.</summary>
    public string CommandFor(Schedule schedule) =>
        $"jepsen-style-tests/faults/partition/run.sh{(Compose.Length > 0 ? " --compose" : "")} --nodes {Nodes} "
        + $"--shards {Shards}{(IsPlain ? " --plain" : "")}{(HasLimit ? " --limit" : "")} "
        + $"--seed {Seed} --schedule \"{schedule}\"";

    private static FaultKind KindOf(string name) =>
        Fault.KindOf(name)
        ?? throw new FormatException(
            $"--faults accepts {string.Join(", ", Enum.GetValues<FaultKind>().Select(Fault.NameOf))}, not '{name}'."
        );

    private Gen<Fault> FaultsOf(FaultKind kind) =>
        from hitsLeader in Gen.Elements(true, true, false)
        from node in Gen.Choose(1, Nodes)
        from isDeaf in Gen.Elements(true, false)
        let target = hitsLeader || kind == FaultKind.Ring ? FaultTarget.Leader : new FaultTarget(TargetRole.Node, node)
        select new Fault(kind, target, isDeaf && kind == FaultKind.OneWay);
}
