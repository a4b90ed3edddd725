namespace RaftQueue.Jobs;

public static class QuotaResults
{
    /// <summary>Returns whether a quota refused the work, which may therefore succeed once the quota has room.</summary>
    public static bool IsQuotaExceeded(this ResultCode code) =>
        code is ResultCode.QueueQuotaExceeded or ResultCode.ByteQuotaExceeded;
}
