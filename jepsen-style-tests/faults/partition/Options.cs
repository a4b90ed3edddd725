using System.Globalization;

namespace RaftQueue.Partition;

/// <summary>The options given to run.sh, plus those that it adds.</summary>
internal sealed record Options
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

    public int Seconds { get; private init; } = 60;

    public int Nodes { get; private init; } = 3;

    /// <summary>The number of shards. By default, processes have four. The Compose cluster always has one.</summary>
    public int Shards { get; private init; }

    public IReadOnlyList<FaultKind> Faults { get; private init; } = [];

    /// <summary>The seed for the faults and the client workload.</summary>
    public int Seed { get; private init; } = Random.Shared.Next();

    /// <summary>An explicit fault schedule, or null to generate one.</summary>
    public Schedule? Schedule { get; private init; }

    /// <summary>How many minutes to spend shrinking the schedule after a failure; null for the default.</summary>
    public int? Shrink { get; private init; }

    public string Report { get; private init; } = "";

    /// <summary>The name prefix of the network namespaces.</summary>
    public string Network { get; private init; } = "";

    /// <summary>The Docker Compose command; empty if the nodes are plain processes.</summary>
    public string Compose { get; private init; } = "";

    public string Program { get; private init; } = "";

    /// <summary>The directory for the nodes' data, settings and logs.</summary>
    public string Directory { get; private init; } = "";

    public TimeSpan ShrinkTime => TimeSpan.FromMinutes(Shrink ?? (Schedule is null ? 10 : 0));

    public static string NameOf(FaultKind kind) => Kinds.First(pair => pair.Value == kind).Key;

    public static FaultKind KindOf(string name) =>
        Kinds.TryGetValue(name, out FaultKind kind)
            ? kind
            : throw new FormatException($"--faults accepts {string.Join(", ", Kinds.Keys)}, not '{name}'.");

    /// <summary>Returns the command that replays these faults.</summary>
    public string CommandFor(Schedule schedule) =>
        $"jepsen-style-tests/faults/partition/run.sh{(Compose.Length > 0 ? " --compose" : "")} --nodes {Nodes} "
        + $"--shards {Shards} --seed {Seed} --schedule \"{schedule}\"";

    /// <summary>Parses the command line.</summary>
    /// <exception cref="FormatException">The arguments are invalid.</exception>
    public static Options Parse(IReadOnlyList<string> arguments)
    {
        var options = new Options();
        for (int i = 0; i < arguments.Count; i += 2)
        {
            string value =
                i + 1 < arguments.Count ? arguments[i + 1] : throw new FormatException($"{arguments[i]} requires a value.");
            options = arguments[i] switch
            {
                "--seconds" => options with { Seconds = Number(arguments[i], value, 5, 86_400) },
                "--nodes" => options with
                {
                    Nodes = value is "3" or "5"
                        ? Number(arguments[i], value, 3, 5)
                        : throw new FormatException("--nodes must be 3 or 5."),
                },
                "--shards" when value is "1" or "4" => options with { Shards = Number(arguments[i], value, 1, 4) },
                "--shards" => throw new FormatException("--shards must be 1 or 4."),
                "--faults" => options with { Faults = [.. value.Split(',').Select(KindOf).Distinct()] },
                "--seed" => options with { Seed = Number(arguments[i], value, 0, int.MaxValue) },
                "--schedule" => options with { Schedule = Schedule.Parse(value) },
                "--shrink" => options with { Shrink = Number(arguments[i], value, 0, 10_000) },
                "--report" => options with { Report = Path.GetFullPath(value) },
                "--network" => options with { Network = value },
                "--compose" => options with { Compose = value },
                "--program" => options with { Program = Path.GetFullPath(value) },
                "--directory" => options with { Directory = Path.GetFullPath(value) },
                _ => throw new FormatException($"Unknown option {arguments[i]}."),
            };
        }

        if (options.Shards == 0)
            options = options with { Shards = options.Compose.Length > 0 ? 1 : 4 };
        if (options is { Shards: > 1, Compose.Length: > 0 })
            throw new FormatException("The Compose cluster has one shard.");
        if (options.Faults.Count == 0)
            options = options with { Faults = [.. Kinds.Values.Where(kind => kind != FaultKind.Ring || options.Nodes == 5)] };
        IEnumerable<FaultKind> requested = options.Faults.Concat(options.Schedule?.Faults.Select(fault => fault.Kind) ?? []);
        if (options.Nodes < 5 && requested.Contains(FaultKind.Ring))
            throw new FormatException("A ring requires --nodes 5.");
        if (options.Schedule?.Faults.FirstOrDefault(fault => fault.Node > options.Nodes) is { } invalid)
            throw new FormatException($"The fault targets a node that does not exist: {invalid}");
        return options.Report.Length > 0
            ? options
            : options with
            {
                Report = Path.Combine(Path.GetTempPath(), $"raftqueue-partition-{options.Seed}.html"),
            };
    }

    private static int Number(string name, string value, int min, int max) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number >= min && number <= max
            ? number
            : throw new FormatException($"{name} must be a number from {min} to {max}, not '{value}'.");
}
