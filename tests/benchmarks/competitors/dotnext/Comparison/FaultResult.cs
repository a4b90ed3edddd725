namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>What came of one fault.</summary>
/// <param name="Fault">Which.</param>
/// <param name="Confirmed">Jobs whose enqueue was confirmed.</param>
/// <param name="Lost">How many of them some node does not have; null when the cluster did not recover.</param>
/// <param name="Next">Of each round the time until the next write was confirmed.</param>
/// <param name="Findings">What the judges found, and what else went wrong.</param>
internal sealed record FaultResult(Fault Fault, int Confirmed, int? Lost, IReadOnlyList<TimeSpan> Next, IReadOnlyList<string> Findings);
