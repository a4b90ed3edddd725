using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result for one token of an ack, nack, release or reschedule. It is encoded as <c>[ status ]</c> or, with follow-up jobs,
/// as <c>[ ok, [ id|nil, … ] ]</c> or <c>[ refused, code, index ]</c>.
/// </summary>
/// <param name="Status">Whether the token was accepted.</param>
/// <param name="FollowUps">
/// The ids of the follow-up jobs, with null for a job in another shard. The list is null if there are none, and for a repeated
/// call.
/// </param>
/// <param name="Refusal">Why a follow-up job was rejected.</param>
/// <param name="Refused">The index of the rejected follow-up job.</param>
public readonly record struct TokenRow(
    TokenStatus Status,
    IReadOnlyList<string?>? FollowUps = null,
    ResultCode Refusal = default,
    int Refused = 0
)
{
    internal const int FieldCount = 1;

    public static bool TryRead(scoped ref MessagePackReader reader, out TokenRow row)
    {
        row = default;
        if (!reader.TryReadArrayHeader(out int fields) || !reader.TryReadEnum(out TokenStatus status))
            return false;
        row = new TokenRow(status);
        if (fields == FieldCount)
            return true;
        if (status != TokenStatus.Refused)
            return TryReadFollowUps(ref reader, ref row);
        if (!reader.TryReadEnum(out ResultCode refusal) || !reader.TryReadInt32(out int refused))
            return false;
        row = row with { Refusal = refusal, Refused = refused };
        return true;
    }

    private static bool TryReadFollowUps(scoped ref MessagePackReader reader, ref TokenRow row)
    {
        if (!reader.TryReadArrayHeader(out int count))
            return false;
        var ids = new string?[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadStringOrNil(JobId.TextLength, out ReadOnlySpan<byte> id))
                return false;
            ids[i] = id.IsEmpty ? null : Encoding.ASCII.GetString(id);
        }

        row = row with { FollowUps = ids };
        return true;
    }
}
