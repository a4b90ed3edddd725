using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of a lease request.</summary>
/// <param name="Leased">The outcome of the lease command, which contains the granted jobs.</param>
/// <param name="Finished">One result for each batch in <see cref="LeaseParameters.Finish"/>.</param>
public readonly record struct LeaseOutcome(CommandOutcome Leased, IReadOnlyList<LeaseVerbResults> Finished)
{
    public bool IsGrant => Leased is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok };

    /// <summary>For a grant, the gates of its shard.</summary>
    public VersionGates Gates { get; init; }

    /// <summary>Whether the request had an idempotency key, so that a retry can receive the same jobs.</summary>
    internal bool HasKey { get; init; }

    /// <summary>Returns a reader that is positioned at the array of <see cref="GrantView"/> of a grant.</summary>
    public MessagePackReader OpenGrants() => CommandOutcomes.BodyOf(Leased);
}
