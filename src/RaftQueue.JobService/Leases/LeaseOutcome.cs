using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The outcome of a request with <see cref="LeaseParameters"/>.</summary>
/// <param name="Leased">The outcome of leasing.</param>
/// <param name="Finished">One result for each batch in <see cref="LeaseParameters.Finish"/>.</param>
public readonly record struct LeaseOutcome(CommandOutcome Leased, IReadOnlyList<TokenResults> Finished)
{
    public bool IsGrant => Leased is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };
}
