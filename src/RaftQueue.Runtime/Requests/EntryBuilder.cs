using System.Runtime.InteropServices;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Builds a log entry from waiting commands. The entry is encoded once, and the same bytes are used for the disk, the network and
/// applying.
/// </summary>
internal static class EntryBuilder
{
    /// <summary>No command is added to an entry beyond this size. A larger command gets an entry of its own.</summary>
    public const int TargetBytes = 1024 * 1024;

    /// <summary>Returns how many commands, starting at <paramref name="start"/>, fit in the next entry (at least one).</summary>
    public static int CountFitting(List<WaitingCommand> commands, int start)
    {
        long bytes = EntryHeader.Size;
        int end = start;
        while (end < commands.Count && (end == start || bytes + commands[end].Size <= TargetBytes))
        {
            bytes += commands[end++].Size;
        }

        return end - start;
    }

    public static LogEntry Build(
        ShardId shard,
        Term term,
        LogIndex index,
        long timestampMs,
        List<WaitingCommand> commands,
        int start,
        int count,
        byte clusterVersion = ClusterVersions.None
    )
    {
        if (count != 1 || !TryBuildInPlace(commands[start], out Memory<byte> entry))
            entry = Copy(commands, start, count);
        return LogEntry.Seal(shard, term, index, timestampMs, entry, count, clusterVersion);
    }

    private static byte[] Copy(List<WaitingCommand> commands, int start, int count)
    {
        int length = 0;
        for (int i = start; i < start + count; i++)
            length += commands[i].Size;
        byte[] bytes = GC.AllocateUninitializedArray<byte>(EntryHeader.Size + length);
        int at = EntryHeader.Size;
        for (int i = start; i < start + count; i++)
        {
            WaitingCommand command = commands[i];
            CommandFrame.WriteHeader(bytes.AsSpan(at), (ushort)command.Type, command.Origin, command.Number, command.Body.Length);
            command.Body.Span.CopyTo(bytes.AsSpan(at + CommandFrame.HeaderSize));
            at += command.Size;
        }

        return bytes;
    }

    /// <summary>
    /// Turns a large forwarded command into an entry in place. Its buffer already contains the frame header and has space for the
    /// entry header before it (see <see cref="MessageJoiner.Headroom"/>). This avoids a second copy on the leader, which holds
    /// the commands of all nodes.
    /// </summary>
    private static bool TryBuildInPlace(in WaitingCommand command, out Memory<byte> entry)
    {
        entry = default;
        if (!command.IsAlone || !MemoryMarshal.TryGetArray(command.Body, out ArraySegment<byte> body))
            return false;
        int start = body.Offset - CommandFrame.HeaderSize - EntryHeader.Size;
        if (start < 0)
            return false;
        entry = body.Array.AsMemory(start, EntryHeader.Size + command.Size);
        return true;
    }
}
