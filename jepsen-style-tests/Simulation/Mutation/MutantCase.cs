using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>A mutant (a deliberate bug) and the runs that should catch it.</summary>
/// <param name="Expected">
/// The violation that counts as catching the mutant: the id of a checked property (P1 to P26), or part of the text of a server
/// invariant. Null accepts any property or invariant.
/// </param>
/// <param name="Seeds">The number of seeds to try, starting at 1.</param>
/// <param name="Shape">
/// Builds the run for a seed, with biased fault rates or a scripted schedule. The checkers are the same as for any run.
/// </param>
/// <param name="TryFirst">
/// A seed that has caught the mutant before. It only saves time: if it no longer does, the other seeds are tried in order.
/// </param>
internal sealed record MutantCase(Mutant Mutation, string? Expected, int Seeds, Func<ulong, RunCase> Shape, int TryFirst = 1)
{
    /// <summary>A run with its own workload and faults that replaces the ordinary one, of which it uses only the seed.</summary>
    public Func<ulong, RunVerdict>? Scenario { get; init; }

    public IEnumerable<RunCase> Runs =>
        Enumerable.Range(1, Seeds).Prepend(TryFirst).Distinct().Select(seed => Shape((ulong)seed));

    /// <summary>Returns the finding that counts as catching the mutant, or null if there is none.</summary>
    public Finding? FindExpected(IEnumerable<Finding> findings) =>
        findings.FirstOrDefault(finding =>
            finding.IsNamed
            && (
                Expected is null
                || finding.Property == Expected
                || (finding.IsInvariant && finding.Message.Contains(Expected, StringComparison.Ordinal))
            )
        );
}
