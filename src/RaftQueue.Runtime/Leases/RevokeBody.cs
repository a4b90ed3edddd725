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
}
