using System.CommandLine;
using RaftQueue.Nemesis;

namespace RaftQueue.Failover;

/// <summary>The options given to run.sh, plus those that it adds.</summary>
internal sealed class Options(ParseResult result) : FaultOptions("failover", result)
{
    public int Shards => Parsed.GetValue<int?>("--shards") ?? 1;

    public string Language => Parsed.GetValue<string>("--language") ?? "dotnet";

    /// <summary>An explicit workload, or null to generate one.</summary>
    public IReadOnlyList<Activity>? Workload { get; } =
        result.GetValue<string>("--workload") is { } text ? Scenario.ParseWorkload(text) : null;

    /// <summary>
    /// The HTTP port of the first node. The other nodes use the following ports, and each peer port is 1,000 higher.
    /// </summary>
    public int Port => Parsed.GetValue<int?>("--port") ?? 8610;

    /// <summary>The shell command that starts the application.</summary>
    public string Application => Parsed.GetValue<string>("--application") ?? "";

    /// <summary>Parses the command line.</summary>
    /// <exception cref="FormatException">The arguments are invalid.</exception>
    public static Options Parse(IReadOnlyList<string> arguments)
    {
        var options = new Options(
            Parse(
                arguments,
                new Option<string>("--language").AcceptOnlyFromAmong("dotnet", "python", "typescript"),
                new Option<string>("--workload"),
                new Option<int?>("--port"),
                new Option<string>("--application") { AllowMultipleArgumentsPerToken = true }, // The last value applies.
                new Option<string>("--build-options")
            )
        );
        if (options.Schedule?.Faults.FirstOrDefault(fault => !fault.HitsProcesses) is { } invalid)
            throw new FormatException($"Only the partition suite injects network faults: {invalid}");
        if (options.Schedule is not null && options.Parsed.GetValue<int?>("--seconds") is not null)
            throw new FormatException("--seconds and --schedule exclude each other, because a run lasts as long as its faults.");
        options.RequireTargets(Scenario.Workers);
        return options;
    }

    /// <summary>Returns the command that replays a scenario.</summary>
    public string CommandFor(Scenario scenario) =>
        $"jepsen-style-tests/faults/failover/run.sh{Parsed.GetValue<string>("--build-options")} --language {Language} "
        + $"--nodes {Nodes} --shards {Shards} {scenario}";
}
