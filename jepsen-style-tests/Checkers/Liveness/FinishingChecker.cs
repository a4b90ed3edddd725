using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>Checks liveness (property P11): calls that finish work are admitted even while new work is rejected. O(n).</summary>
/// <remarks>
/// An ack, nack, extend, release, reschedule, cancel or completion is never rejected because the state, the queues, the
/// idempotency key table or the log's disk is full. It is rejected as overloaded only if such calls alone use as much capacity as
/// the node has for new work, or if slow disks delayed the call for seconds.
/// </remarks>
public static class FinishingChecker
{
    /// <summary>Rejection reasons as they appear in <see cref="Operation.Rejection"/>.</summary>
    private const string Overloaded = "Overloaded";
    private const string DiskFull = "DiskFull";

    /// <summary>
    /// A call that was rejected as overloaded after at least this long is assumed to have stalled on a slow disk. A leader gives
    /// up after 3 s on its own clock, whereas a rejection for lack of capacity is immediate.
    /// </summary>
    private const long StalledNs = 2_500_000_000;

    private static readonly string[] ForbiddenRejections =
    [
        DiskFull,
        nameof(ResultCode.StateFull),
        nameof(ResultCode.QueueFull),
        nameof(ResultCode.TooManyQueues),
        nameof(ResultCode.IdempotencyFull),
        nameof(ResultCode.QueueQuotaExceeded),
        nameof(ResultCode.ByteQuotaExceeded),
    ];

    public static void Check(RunRecord record)
    {
        foreach (Operation call in record.History.Operations)
        {
            if (!call.IsFinishing || call.Rejection is not { } reason)
                continue;
            Require.That(
                !ForbiddenRejections.Contains(reason),
                $"P11: calls that finish work must be admitted even when new work is rejected, "
                    + $"but this one was rejected as {reason}: {call}"
            );
            bool isStalled = call.ReturnedNs - call.InvokedNs >= StalledNs;
            Require.That(
                reason != Overloaded || record.Exemptions.Allow(Exemption.FinishingOverloaded, call.FoundNoCapacity || isStalled),
                $"P11: {call} was rejected as {reason} although there was capacity for calls that finish work"
            );
        }
    }
}
