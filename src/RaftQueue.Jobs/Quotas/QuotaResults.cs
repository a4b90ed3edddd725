namespace RaftQueue.Jobs;

public static class QuotaResults
{
    /// <summary>Returns whether a quota refused the work, which may therefore succeed once the quota has room.</summary>
    public static bool IsQuotaExceeded(this ResultCode code) =>
        code is ResultCode.QueueQuotaExceeded or ResultCode.ByteQuotaExceeded;

    /// <summary>Returns whether follow-up jobs with this result only defer their item, instead of making it invalid.</summary>
    public static bool DefersItem(this ResultCode code) =>
        code.IsQuotaExceeded() || code is ResultCode.TooManyQueues or ResultCode.StateFull;
}
