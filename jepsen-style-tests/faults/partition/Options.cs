using System.CommandLine;

namespace RaftQueue.Partition;

/// <summary>The options given to run.sh, plus those that it adds.</summary>
internal sealed class Options(ParseResult result)
{
    private static readonly Dictionary<string, FaultKind> Kinds = new(StringComparer.Ordinal)
    {
        ["cut"] = FaultKind.Cut,
        ["one-way"] = FaultKind.OneWay,
        ["bridge"] = FaultKind.Bridge,
        ["ring"] = FaultKind.Ring,
        ["kill"] = FaultKind.Kill,
        ["pause"] = FaultKind.Pause,
    };

    public int Seconds { get; } = Number(result, "--seconds", 5, 86_400) ?? 60;

    public int Nodes { get; } = result.GetValue<int?>("--nodes") ?? 3;

    /// <summary>The number of shards. By default, processes have four. The Compose cluster always has one.</summary>
    public int Shards => result.GetValue<int?>("--shards") ?? (Compose.Length > 0 ? 1 : 4);

    /// <summary>Whether processes connect to each other without TLS, as the Compose cluster always does.</summary>
    public bool IsPlain { get; } = result.GetValue<bool>("--plain");

    /// <summary>Whether further workers compete for a cluster-wide limit.</summary>
    public bool HasLimit { get; } = result.GetValue<bool>("--limit");

    public IReadOnlyList<FaultKind> Faults =>
        result.GetValue<string>("--faults") is { } names
            ? [.. names.Split(',').Select(KindOf).Distinct()]
            : [.. Kinds.Values.Where(kind => kind != FaultKind.Ring || Nodes == 5)];

    /// <summary>The seed for the faults and the client workload.</summary>
    public int Seed { get; } = Number(result, "--seed", 0, int.MaxValue) ?? Random.Shared.Next();

    /// <summary>An explicit fault schedule, or null to generate one.</summary>
    public Schedule? Schedule { get; } = result.GetValue<string>("--schedule") is { } text ? Schedule.Parse(text) : null;

    /// <summary>How many minutes to spend shrinking the schedule after a failure; null for the default.</summary>
    public int? Shrink { get; } = Number(result, "--shrink", 0, 10_000);

    public string Report =>
        result.GetValue<FileInfo>("--report")?.FullName ?? Path.Combine(Path.GetTempPath(), $"raftqueue-partition-{Seed}.html");

    /// <summary>The name prefix of the network namespaces.</summary>
    public string Network { get; } = result.GetValue<string>("--network") ?? "";

    /// <summary>The Docker Compose command; empty if the nodes are plain processes.</summary>
    public string Compose { get; } = result.GetValue<string>("--compose") ?? "";

    public string Program { get; } = result.GetValue<FileInfo>("--program")?.FullName ?? "";

    /// <summary>The directory for the nodes' data, settings and logs.</summary>
    public string Directory { get; } = result.GetValue<DirectoryInfo>("--directory")?.FullName ?? "";

    public TimeSpan ShrinkTime => TimeSpan.FromMinutes(Shrink ?? (Schedule is null ? 10 : 0));

    public static string NameOf(FaultKind kind) => Kinds.First(pair => pair.Value == kind).Key;

    public static FaultKind KindOf(string name) =>
        Kinds.TryGetValue(name, out FaultKind kind)
            ? kind
            : throw new FormatException($"--faults accepts {string.Join(", ", Kinds.Keys)}, not '{name}'.");

    /// <summary>Returns the command that replays these faults.</summary>
    public string CommandFor(Schedule schedule) =>
        $"jepsen-style-tests/faults/partition/run.sh{(Compose.Length > 0 ? " --compose" : "")} --nodes {Nodes} "
        + $"--shards {Shards}{(IsPlain ? " --plain" : "")}{(HasLimit ? " --limit" : "")} "
        + $"--seed {Seed} --schedule \"{schedule}\"";

    /// <summary>Parses the command line.</summary>
    /// <exception cref="FormatException">The arguments are invalid.</exception>
    public static Options Parse(IReadOnlyList<string> arguments)
    {
        ParseResult parsed = new Command("partition")
        {
            new Option<int?>("--seconds"),
            new Option<int?>("--nodes").AcceptOnlyFromAmong("3", "5"),
            new Option<int?>("--shards").AcceptOnlyFromAmong("1", "4"),
            new Option<bool>("--plain"),
            new Option<bool>("--limit"),
            new Option<string>("--faults"),
            new Option<int?>("--seed"),
            new Option<string>("--schedule"),
            new Option<int?>("--shrink"),
            new Option<FileInfo>("--report"),
            new Option<string>("--network"),
            new Option<string>("--compose"),
            new Option<FileInfo>("--program") { AllowMultipleArgumentsPerToken = true }, // The last value applies.
            new Option<DirectoryInfo>("--directory"),
        }.Parse(arguments);
        Options options = parsed.Errors is [var error, ..] ? throw new FormatException(error.Message) : new(parsed);
        if (options is { Shards: > 1, Compose.Length: > 0 })
            throw new FormatException("The Compose cluster has one shard.");
        IEnumerable<FaultKind> requested = options.Faults.Concat(options.Schedule?.Faults.Select(fault => fault.Kind) ?? []);
        if (options.Nodes < 5 && requested.Contains(FaultKind.Ring))
            throw new FormatException("A ring requires --nodes 5.");
        if (options.Schedule?.Faults.FirstOrDefault(fault => fault.Node > options.Nodes) is { } invalid)
            throw new FormatException($"The fault targets a node that does not exist: {invalid}");
        return options;
    }

    private static int? Number(ParseResult result, string name, int min, int max) =>
        result.GetValue<int?>(name) is var number && (number < min || number > max)
            ? throw new FormatException($"{name} must be a number from {min} to {max}, not '{number}'.")
            : number;
}
