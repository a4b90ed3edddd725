using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Runtime;

/// <summary>Converts the result of a lease command into a command that revokes its leases.</summary>
internal static class RevokeBody
{
    /// <summary>Returns the command body, or null if the result contains no grant.</summary>
    public static byte[]? FromLeaseResult(ReadOnlySpan<byte> result)
    {
        if (!CommandResultReader.TryRead(result, out CommandResultReader reader))
            return null;
        MessagePackReader body = reader.Body;
        if (!body.TryOpenRows(out int count) || count == 0)
            return null;
        using var buffer = new PooledBuffer(64 * count + 64);
        var writer = new MessagePackWriter(buffer);
        LeaseVerbCommand.WriteStart(writer, default, count);
        for (int i = 0; i < count; i++)
        {
            if (!GrantView.TryRead(ref body, out GrantView grant))
                return null;
            new ReleaseItem { Lease = new LeaseReference(grant.Job.Slot, grant.Job.Sequence, grant.Fence) }.Write(writer);
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Returns whether the command with this outcome has revoked all of its leases.</summary>
    public static bool HasRevokedAll(in CommandOutcome outcome)
    {
        if (
            outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok }
            || !CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader reader)
        )
            return false;
        MessagePackReader rows = reader.Body;
        bool areRevoked = rows.TryOpenRows(out int count);
        for (int i = 0; areRevoked && i < count; i++)
            areRevoked = LeaseVerbRow.TryRead(ref rows, out LeaseVerbRow row) && row.Status == LeaseVerbStatus.Ok;
        return areRevoked;
    }
}
