using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of an ack, nack, extend, release or reschedule for one lease token.</summary>
/// <param name="Rejection">The error, if the state is <see cref="LeaseVerbState.Invalid"/> or a quota is exceeded.</param>
/// <param name="ExpiresAtMs">For an extend, when the lease expires.</param>
/// <param name="RemainingMs">For an extend, the time until the lease expires.</param>
/// <param name="FollowUps">The ids of the follow-up jobs. See <see cref="Jobs.Views.LeaseVerbRow.FollowUps"/>.</param>
/// <param name="Rejected">
/// What was rejected, as in <see cref="Jobs.Views.LeaseVerbRow.Rejected"/>, or null if nothing was.
/// </param>
public readonly record struct LeaseVerbResult(
    LeaseVerbState State,
    ResultCode Rejection = default,
    long ExpiresAtMs = 0,
    long RemainingMs = 0,
    bool CancelRequested = false,
    IReadOnlyList<string?>? FollowUps = null,
    int? Rejected = null
)
{
    /// <summary>Why the command was rejected before it reached the log, if it was.</summary>
    public NotAppliedReason Reason { get; init; }

    /// <summary>
    /// For an extend of a lost lease, whether an ack still counts. Only <see cref="LeaseService.FinishForWorkerAsync"/> sets it.
    /// </summary>
    public bool MayFinish { get; init; }

    /// <inheritdoc cref="Jobs.Views.ExtendRow.ResumeSequence"/>
    public long? ResumeSequence { get; init; }
}
