namespace RaftQueue.Simulation;

/// <summary>A failing run that FsCheck generated.</summary>
/// <param name="First">The run as generated.</param>
/// <param name="Smallest">The smallest run found that violates the same property.</param>
/// <param name="Verdict">The result of the smallest run.</param>
internal sealed record PropertyFailure(RunCase First, RunCase Smallest, RunVerdict Verdict)
{
    /// <summary>
    /// Returns the full report, with two commands: one reproduces the shrunk run from the file at <c>path</c>, and the other
    /// regenerates the original run from its FsCheck seed, <c>replay</c>.
    /// </summary>
    public string Describe(ulong replay, string path) =>
        $"FAILED  FsCheck {replay}, {First.Schedule.Events.Count} faults shrunk to {Smallest.Schedule.Events.Count}: "
        + $"{Verdict.Headline}\n"
        + $"original run: dotnet run -c Release --project jepsen-style-tests/Simulation -- --property 1 --replay {replay}\n"
        + CaseCommands.Details(Smallest, Verdict, path);
}
