namespace RaftQueue.Simulation;

/// <summary>The result of a run.</summary>
/// <param name="Findings">The violations in the order they were found; empty if the run passed.</param>
/// <param name="Report">The plan, the timeline of recent events and the node states.</param>
internal sealed record RunVerdict(IReadOnlyList<Finding> Findings, string Report)
{
    public static RunVerdict Passed { get; } = new([], "");

    /// <summary>
    /// The client calls that the reported violations mention, and related calls, as text. Empty if the run passed.
    /// </summary>
    public string Calls { get; init; } = "";

    public bool Failed => Findings.Count > 0;

    /// <summary>
    /// The id of the first violated guarantee (P1 to P26), "invariant" for a server invariant, or else the exception's type; null
    /// if the run passed.
    /// </summary>
    public string? Property => Findings.Count == 0 ? null : Findings[0].Property;

    /// <summary>The first finding in one line; empty if the run passed.</summary>
    public string Headline => Findings.Count == 0 ? "" : Findings[0].Headline;

    /// <summary>All violated properties, in the order they were found.</summary>
    public string Properties => string.Join(' ', Findings.Select(finding => finding.Property).Distinct());

    public static RunVerdict Of(RunCase run)
    {
        using SeedRun prepared = run.Prepare();
        return Of(prepared);
    }

    public static RunVerdict Of(SeedRun prepared)
    {
        prepared.Run();
        return After(prepared);
    }

    /// <summary>Returns the verdict of a run that has ended.</summary>
    public static RunVerdict After(SeedRun run) =>
        new(run.Findings.All, run.Findings.Report)
        {
            Calls = run.Findings.All.Count == 0 ? "" : new CallReport(run.History.Operations, run.Findings.All).ToString(),
        };

    /// <summary>
    /// Returns the body of the failure report, to be printed after <see cref="Headline"/>: the other findings' headlines, the
    /// related calls, the recent events, and each finding with its stack trace.
    /// </summary>
    public string Describe() =>
        string.Join(
            '\n',
            [
                .. Findings.Skip(1).Select(finding => $"also {finding.Headline}"),
                .. Calls.Length == 0 ? Array.Empty<string>() : ["", Calls],
                "",
                Report,
                "",
                "found at:",
                string.Join("\n\n", Findings),
            ]
        );
}
