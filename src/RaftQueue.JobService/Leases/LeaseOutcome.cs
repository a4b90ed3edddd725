using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of a lease request.</summary>
/// <param name="Leased">The outcome of the lease command, which contains the granted jobs.</param>
/// <param name="Finished">One result for each batch in <see cref="LeaseParameters.Finish"/>.</param>
public readonly record struct LeaseOutcome(CommandOutcome Leased, IReadOnlyList<TokenResults> Finished)
{
    public bool IsGrant => Leased is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };
}
