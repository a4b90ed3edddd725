using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// One leased job in the result of a lease request, encoded as <c>[ job, fence, expiresAt, remainingMs ; timeoutMs,
/// blocksOthers ]</c>. <c>fence</c> is the lease's fencing token.
/// </summary>
public ref struct GrantView
{
    internal const int RequiredFields = 4;

    public JobView Job;
    public ulong Fence;
    public long ExpiresAtMs;
    public long RemainingMs;
    public long? TimeoutMs;

    /// <summary>Whether other jobs of the queue wait for the group slot or a permit that this job holds.</summary>
    public bool BlocksOthers;

    public static bool TryRead(scoped ref MessagePackReader reader, out GrantView view)
    {
        view = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && JobView.TryRead(ref reader, out view.Job)
            && reader.TryReadUInt64(out view.Fence)
            && reader.TryReadInt64(out view.ExpiresAtMs)
            && reader.TryReadInt64(out view.RemainingMs)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out view.TimeoutMs))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBool(out view.BlocksOthers))
            && reader.TryEndRecord(rest);
    }
}
