using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result for one token of an ack, nack, release or reschedule: <c>[ status, [ id|nil, … ]?, refusal?, refused? ]</c>.
/// </summary>
/// <param name="Status">Whether the token was accepted.</param>
/// <param name="FollowUps">
/// The ids of the follow-up jobs, with null for a job in another shard. The list is null if there are none, and for a repeated
/// call.
/// </param>
/// <param name="Rejection">Why a follow-up job was rejected.</param>
/// <param name="Rejected">
/// The index of the rejected follow-up job, -1 if the dependencies of a release were rejected, <see cref="EarlierJob"/> or
/// <see cref="Patch"/>.
/// </param>
public readonly record struct LeaseVerbRow(
    LeaseVerbStatus Status,
    IReadOnlyList<string?>? FollowUps = null,
    ResultCode Rejection = default,
    int Rejected = 0
)
{
    /// <summary>The item is deferred because the outcome of an earlier job of its ordered batch is.</summary>
    public const int EarlierJob = -2;

    /// <summary>The item's <see cref="ResumePatch"/> does not apply.</summary>
    public const int Patch = -3;

    internal const int RequiredFields = 1;

    public static bool TryRead(scoped ref MessagePackReader reader, out LeaseVerbRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest) || !reader.TryReadEnum(out LeaseVerbStatus status))
            return false;
        string?[]? followUps = null;
        ResultCode rejection = default;
        int rejected = 0;
        bool isRead =
            (reader.TryReadAbsent(ref rest) || TryReadFollowUps(ref reader, out followUps))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadEnum(out rejection))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt32(out rejected))
            && reader.TryEndRecord(rest);
        row = new LeaseVerbRow(status, followUps, rejection, rejected);
        return isRead;
    }

    private static bool TryReadFollowUps(scoped ref MessagePackReader reader, out string?[]? ids)
    {
        ids = null;
        if (!reader.TryReadArrayHeader(out int count))
            return false;
        ids = new string?[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadStringOrNil(JobId.TextLength, out ReadOnlySpan<byte> id))
                return false;
            ids[i] = id.IsEmpty ? null : Encoding.ASCII.GetString(id);
        }

        return true;
    }
}
