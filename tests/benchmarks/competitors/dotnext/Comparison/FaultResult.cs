namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>The result of a fault trial.</summary>
/// <param name="Confirmed">The number of jobs whose enqueue was confirmed.</param>
/// <param name="Lost">
/// The number of confirmed jobs that are missing on at least one node, or null if the cluster did not recover.
/// </param>
/// <param name="Next">For each round, the time until the next write was confirmed.</param>
/// <param name="Findings">The checkers' findings and any other errors.</param>
internal sealed record FaultResult(
    Fault Fault,
    int Confirmed,
    int? Lost,
    IReadOnlyList<TimeSpan> Next,
    IReadOnlyList<string> Findings
);
