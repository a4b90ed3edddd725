using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The file DIR/shard-N/bootstrap, which holds the initial membership of a new cluster. It is written once all members have
/// reported that they have no log yet, and is used only while the log is empty. The first log entry supersedes it. It holds a
/// CRC-32C of the rest of the file, the size of the membership, the membership, and one byte for each voter with the newest
/// cluster version that it supported. Later releases may append fields.
/// </summary>
internal static class BootstrapFile
{
    private const int CrcBytes = sizeof(uint);

    public static void Write(CheckpointFiles files, ShardId shard, MembershipRecord membership, byte[] maxVersions)
    {
        byte[] encoded = membership.Encode();
        byte[] body = [.. BitConverter.GetBytes(encoded.Length), .. encoded, .. maxVersions];
        byte[] content = [.. BitConverter.GetBytes(Crc32C.Compute(body)), .. body];
        string fresh = PathOf(files, shard) + ".new";
        using (IDiskFile file = files.Disk.Open(fresh, create: true))
        {
            file.SetLength(0);
            file.WriteAt(0, content);
            file.DataSync();
        }

        files.Disk.Rename(fresh, PathOf(files, shard));
        files.Disk.SyncDirectory(files.DirectoryOf(shard));
    }

    /// <summary>
    /// Reads the initial membership. Returns null if the file is missing or corrupt, in which case all members are queried again.
    /// </summary>
    /// <param name="maxVersions">The bytes after the membership. Release 1.2 and earlier write none.</param>
    /// <exception cref="UnsupportedFormatException">The file is intact, but its content cannot be decoded.</exception>
    public static MembershipRecord? Read(CheckpointFiles files, ShardId shard, out byte[] maxVersions)
    {
        maxVersions = [];
        if (!files.Disk.FileExists(PathOf(files, shard)))
            return null;
        using IDiskFile file = files.Disk.Open(PathOf(files, shard), create: false);
        byte[] content = new byte[Math.Min(file.Length, 64 * 1024)];
        int read = file.ReadAt(0, content);
        if (read <= CrcBytes + sizeof(int))
            return null;
        ReadOnlySpan<byte> body = content.AsSpan(CrcBytes, read - CrcBytes);
        if (BitConverter.ToUInt32(content) != Crc32C.Compute(body))
            return null;
        uint length = BitConverter.ToUInt32(body);
        body = body[sizeof(int)..];
        if (length > body.Length || !MembershipRecord.TryDecode(body[..(int)length], out MembershipRecord? membership))
            throw new UnsupportedFormatException($"'{PathOf(files, shard)}'");
        maxVersions = body[(int)length..].ToArray();
        return membership;
    }

    private static string PathOf(CheckpointFiles files, ShardId shard) => Path.Combine(files.DirectoryOf(shard), "bootstrap");
}
