using System.CommandLine;

namespace RaftQueue.Nemesis;

/// <summary>The options that the partition and failover suites share.</summary>
internal abstract class FaultOptions(string suite, ParseResult result)
{
    public int Seconds { get; } = Number(result, "--seconds", 5, 86_400) ?? 60;

    public int Nodes { get; } = result.GetValue<int?>("--nodes") ?? 3;

    /// <summary>The seed for the faults and the workload.</summary>
    public int Seed { get; } = Number(result, "--seed", 0, int.MaxValue) ?? Random.Shared.Next();

    /// <summary>An explicit fault schedule, or null to generate one.</summary>
    public Schedule? Schedule { get; } = result.GetValue<string>("--schedule") is { } text ? Schedule.Parse(text) : null;

    /// <summary>How long new runs may start to shrink a failure.</summary>
    public TimeSpan ShrinkTime { get; } =
        TimeSpan.FromMinutes(Number(result, "--shrink", 0, 10_000) ?? (result.GetValue<string>("--schedule") is null ? 10 : 0));

    public string Report =>
        Parsed.GetValue<FileInfo>("--report")?.FullName ?? Path.Combine(Path.GetTempPath(), $"raftqueue-{suite}-{Seed}.html");

    public string Program { get; } = result.GetValue<FileInfo>("--program")?.FullName ?? "";

    /// <summary>The directory for the data, settings and logs of the processes.</summary>
    public string Directory { get; } = result.GetValue<DirectoryInfo>("--directory")?.FullName ?? "";

    protected ParseResult Parsed { get; } = result;

    /// <summary>Parses a command line that has the shared options and those of one suite.</summary>
    /// <exception cref="FormatException">The arguments are invalid.</exception>
    protected static ParseResult Parse(IReadOnlyList<string> arguments, params IEnumerable<Option> ownOptions)
    {
        var command = new Command("suite")
        {
            new Option<int?>("--seconds"),
            new Option<int?>("--nodes").AcceptOnlyFromAmong("3", "5"),
            new Option<int?>("--shards").AcceptOnlyFromAmong("1", "4"),
            new Option<int?>("--seed"),
            new Option<string>("--schedule"),
            new Option<int?>("--shrink"),
            new Option<FileInfo>("--report"),
            new Option<FileInfo>("--program") { AllowMultipleArgumentsPerToken = true }, // The last value applies.
            new Option<DirectoryInfo>("--directory"),
        };
        foreach (Option option in ownOptions)
            command.Add(option);
        ParseResult parsed = command.Parse(arguments);
        return parsed.Errors is [var error, ..] ? throw new FormatException(error.Message) : parsed;
    }

    /// <summary>Rejects an explicit schedule that targets a process which does not exist.</summary>
    /// <exception cref="FormatException">The message names the fault.</exception>
    protected void RequireTargets(int workers)
    {
        bool IsMissing(Fault fault) => fault.Target.Id > (fault.Target.Role == TargetRole.Worker ? workers : Nodes);
        if (Schedule?.Faults.FirstOrDefault(IsMissing) is { } invalid)
            throw new FormatException($"The fault targets a process that does not exist: {invalid}");
    }

    private static int? Number(ParseResult result, string name, int min, int max) =>
        result.GetValue<int?>(name) is var number && (number < min || number > max)
            ? throw new FormatException($"{name} must be a number from {min} to {max}, not '{number}'.")
            : number;
}
