using System.Diagnostics.CodeAnalysis;
using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>An immutable log entry: the header and commands in their on-disk and wire format. Thread-safe.</summary>
public sealed class LogEntry
{
    private LogEntry(EntryHeader header, ReadOnlyMemory<byte> bytes, MembershipRecord? membership)
    {
        Header = header;
        Bytes = bytes;
        Membership = membership;
    }

    public EntryHeader Header { get; }

    public Term Term => Header.Term;

    public LogIndex Index => Header.Index;

    public int SizeBytes => Bytes.Length;

    /// <summary>The encoded entry, including the header.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The command frames that follow the header. See <see cref="CommandFrame.TryTake"/>.</summary>
    public ReadOnlySpan<byte> Commands => Bytes.Span[EntryHeader.Size..];

    /// <summary>The membership if this is a membership entry, otherwise null.</summary>
    public MembershipRecord? Membership { get; }

    /// <summary>
    /// Parses exactly one entry. Returns false, and never throws, if the header, checksum, frame count, frame lengths or
    /// membership are invalid. The entry keeps a reference to <paramref name="bytes"/>, which the caller must not modify
    /// afterwards.
    /// </summary>
    public static bool TryParse(ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out LogEntry? entry)
    {
        entry = null;
        ReadOnlySpan<byte> span = bytes.Span;
        if (!EntryHeader.TryRead(span, out EntryHeader header))
            return false;
        if (header.Length != span.Length - EntryHeader.Size || !EntryHeader.HasValidChecksum(span))
            return false;
        if (!TryReadFrames(span[EntryHeader.Size..], header.CommandCount, out MembershipRecord? membership))
            return false;
        entry = new LogEntry(header, bytes, membership);
        return true;
    }

    /// <summary>Creates the no-op entry that starts a leader's term (Raft thesis 6.4).</summary>
    public static LogEntry TermStart(ShardId shard, Term term, LogIndex index, long timestampMs) =>
        FromSingleCommand(shard, term, index, timestampMs, CommandFrame.TermStartType, [], null, ClusterVersions.None);

    /// <summary>
    /// Creates an entry that contains only a membership, which takes effect immediately. <paramref name="isRestored"/> marks
    /// the first membership of a cluster that was restored from a backup. <paramref name="clusterVersion"/> is the version at
    /// which a new cluster starts.
    /// </summary>
    public static LogEntry ForMembership(
        ShardId shard,
        Term term,
        LogIndex index,
        long timestampMs,
        MembershipRecord membership,
        bool isRestored = false,
        byte clusterVersion = ClusterVersions.None
    )
    {
        ushort type = isRestored ? CommandFrame.RestoredMembershipType : CommandFrame.MembershipType;
        return FromSingleCommand(shard, term, index, timestampMs, type, membership.Encode(), membership, clusterVersion);
    }

    /// <summary>
    /// Creates an entry from command frames that are stored in <paramref name="bytes"/> after <see cref="EntryHeader.Size"/>
    /// reserved bytes. The header is written in place, and the caller must not modify the buffer afterwards.
    /// </summary>
    public static LogEntry Seal(
        ShardId shard,
        Term term,
        LogIndex index,
        long timestampMs,
        Memory<byte> bytes,
        int commandCount,
        byte clusterVersion = ClusterVersions.None
    ) => Seal(shard, term, index, timestampMs, bytes, commandCount, null, clusterVersion);

    public override string ToString() => $"{Term}/{Index}";

    private static LogEntry FromSingleCommand(
        ShardId shard,
        Term term,
        LogIndex index,
        long timestampMs,
        ushort type,
        byte[] body,
        MembershipRecord? membership,
        byte clusterVersion
    )
    {
        var frame = new CommandFrame(type, Incarnation.None, 0, body);
        byte[] bytes = new byte[EntryHeader.Size + frame.Size];
        frame.Write(bytes.AsSpan(EntryHeader.Size));
        return Seal(shard, term, index, timestampMs, bytes, 1, membership, clusterVersion);
    }

    private static LogEntry Seal(
        ShardId shard,
        Term term,
        LogIndex index,
        long timestampMs,
        Memory<byte> bytes,
        int commandCount,
        MembershipRecord? membership,
        byte clusterVersion
    )
    {
        var header = new EntryHeader(
            EntryHeader.CurrentFormat,
            clusterVersion,
            shard,
            commandCount,
            term,
            index,
            timestampMs,
            bytes.Length - EntryHeader.Size
        );
        header.Seal(bytes.Span);
        return new LogEntry(header, bytes, membership);
    }

    private static bool TryReadFrames(ReadOnlySpan<byte> commands, int count, out MembershipRecord? membership)
    {
        membership = null;
        int found = 0;
        while (CommandFrame.TryTake(ref commands, out CommandFrame frame))
        {
            found++;
            if (frame.Type is not (CommandFrame.MembershipType or CommandFrame.RestoredMembershipType))
                continue;
            if (count != 1 || !MembershipRecord.TryDecode(frame.Body, out membership))
                return false;
        }

        return commands.IsEmpty && found == count;
    }
}
