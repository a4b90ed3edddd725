using System.Globalization;

namespace RaftQueue.Partition;

/// <summary>What run.sh was told, and what it adds.</summary>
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

    public IReadOnlyList<FaultKind> Faults { get; private init; } = [];

    /// <summary>Of the faults and of what clients do.</summary>
    public int Seed { get; private init; } = Random.Shared.Next();

    /// <summary>Exactly these faults; null for drawn ones.</summary>
    public Schedule? Schedule { get; private init; }

    /// <summary>How long shorter schedules are tried after a failure; null for what is usual.</summary>
    public int? Shrink { get; private init; }

    public string Report { get; private init; } = "";

    /// <summary>Begins the names of the network namespaces.</summary>
    public string Network { get; private init; } = "";

    /// <summary>What calls Docker Compose; empty for nodes that are plain processes.</summary>
    public string Compose { get; private init; } = "";

    public string Program { get; private init; } = "";

    /// <summary>For data, settings and logs of the nodes.</summary>
    public string Directory { get; private init; } = "";

    public TimeSpan ShrinkTime => TimeSpan.FromMinutes(Shrink ?? (Schedule is null ? 10 : 0));

    public static string NameOf(FaultKind kind) => Kinds.First(pair => pair.Value == kind).Key;

    public static FaultKind KindOf(string name) =>
        Kinds.TryGetValue(name, out FaultKind kind) ? kind : throw new FormatException($"--faults knows {string.Join(", ", Kinds.Keys)}, not '{name}'.");

    /// <summary>What makes these faults again.</summary>
    public string CommandFor(Schedule schedule) =>
        $"jepsen-style-tests/faults/partition/run.sh{(Compose.Length > 0 ? " --compose" : "")} --nodes {Nodes} --seed {Seed} --schedule \"{schedule}\"";

    /// <exception cref="FormatException">Says what is wrong.</exception>
    public static Options Parse(IReadOnlyList<string> arguments)
    {
        var options = new Options();
        for (int i = 0; i < arguments.Count; i += 2)
        {
            string value = i + 1 < arguments.Count ? arguments[i + 1] : throw new FormatException($"{arguments[i]} needs a value.");
            options = arguments[i] switch
            {
                "--seconds" => options with { Seconds = Number(arguments[i], value, 5, 86_400) },
                "--nodes" => options with { Nodes = value is "3" or "5" ? Number(arguments[i], value, 3, 5) : throw new FormatException("--nodes is 3 or 5.") },
                "--faults" => options with { Faults = [.. value.Split(',').Select(KindOf).Distinct()] },
                "--seed" => options with { Seed = Number(arguments[i], value, 0, int.MaxValue) },
                "--schedule" => options with { Schedule = Schedule.Parse(value) },
                "--shrink" => options with { Shrink = Number(arguments[i], value, 0, 10_000) },
                "--report" => options with { Report = Path.GetFullPath(value) },
                "--network" => options with { Network = value },
                "--compose" => options with { Compose = value },
                "--program" => options with { Program = Path.GetFullPath(value) },
                "--directory" => options with { Directory = Path.GetFullPath(value) },
                _ => throw new FormatException($"There is no option {arguments[i]}."),
            };
        }

        if (options.Faults.Count == 0) options = options with { Faults = [.. Kinds.Values.Where(kind => kind != FaultKind.Ring || options.Nodes == 5)] };
        IEnumerable<FaultKind> asked = options.Faults.Concat(options.Schedule?.Faults.Select(fault => fault.Kind) ?? []);
        if (options.Nodes < 5 && asked.Contains(FaultKind.Ring)) throw new FormatException("A ring needs --nodes 5.");
        if (options.Schedule?.Faults.FirstOrDefault(fault => fault.Node > options.Nodes) is { } wrong) throw new FormatException($"There is no such node: {wrong}");
        return options.Report.Length > 0 ? options : options with { Report = Path.Combine(Path.GetTempPath(), $"raftqueue-partition-{options.Seed}.html") };
    }

    private static int Number(string name, string value, int least, int most) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number >= least && number <= most
            ? number
            : throw new FormatException($"{name} is a number from {least} to {most}, not '{value}'.");
}
