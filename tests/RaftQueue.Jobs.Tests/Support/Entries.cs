using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Support;

public static class Entries
{
    /// <summary>Returns a cluster's first command. A shard that begins without it numbers its jobs and fences from 1.</summary>
    public static Command Membership() => new((CommandType)CommandFrame.MembershipType, Incarnation.None, 0, []);

    public static byte[] Build(
        long index,
        long timestampMs,
        IReadOnlyList<Command> commands,
        byte clusterVersion = ClusterVersions.Newest,
        ushort shard = 0
    )
    {
        int length = commands.Sum(command => CommandFrame.HeaderSize + command.Body.Length);
        byte[] entry = new byte[EntryHeader.Size + length];
        int at = EntryHeader.Size;
        foreach (Command command in commands)
            at += new CommandFrame((ushort)command.Type, command.Origin, command.Number, command.Body).Write(entry.AsSpan(at));
        var header = new EntryHeader(
            EntryHeader.CurrentFormat,
            clusterVersion,
            new ShardId(shard),
            commands.Count,
            new Term(1),
            new LogIndex(index),
            timestampMs,
            length
        );
        header.Seal(entry);
        return entry;
    }
}
