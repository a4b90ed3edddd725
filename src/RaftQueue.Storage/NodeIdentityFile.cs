using System.Globalization;
using System.Text;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Reads and writes DIR/identity and DIR/identity-copy. Each file has human-readable "key=value" lines, the last of which is a
/// CRC32C of the preceding ones, and is padded with empty lines to 4 KiB. The first file is created atomically by a rename. Each
/// start overwrites the files in place, one after the other, so that one is always intact and a start needs no additional disk
/// space.
/// </summary>
public static class NodeIdentityFile
{
    private const string Name = "identity";
    private const string CopyName = "identity-copy";
    private const string NewName = "identity.new";
    private const byte Padding = (byte)'\n';

    /// <summary>
    /// The directory format. Change it whenever a new version can no longer read some file of a directory created by an earlier
    /// version.
    /// </summary>
    private const string Format = "raftqueue-directory-14";

    public static bool Exists(IDisk disk, string directory) =>
        disk.FileExists(Path.Combine(directory, Name)) || disk.FileExists(Path.Combine(directory, CopyName));

    /// <summary>
    /// Returns the directory's identity after durably incrementing its boot counter. For a new directory, it creates blank hard
    /// states first and then the identity. Call this before opening the log.
    /// </summary>
    /// <exception cref="NodeIdentityMismatchException">
    /// <paramref name="configured"/> has a different cluster, node or shard count, or the files have a different format.
    /// </exception>
    /// <exception cref="StorageCorruptedException">
    /// Both copies are corrupt, or they are missing although a log exists.
    /// </exception>
    public static NodeIdentity Open(IDisk disk, string directory, NodeIdentity configured, IRandomSource random)
    {
        disk.CreateDirectory(directory);
        NodeIdentity stored = Read(disk, directory) ?? Create(disk, directory, configured, random);
        RequireSame("ClusterId", stored.ClusterId, configured.ClusterId, directory);
        RequireSame("NodeId", stored.NodeId, configured.NodeId, directory);
        RequireSame("Shards", stored.Shards, configured.Shards, directory);
        NodeIdentity booted = stored with { BootCounter = stored.BootCounter + 1, Durability = configured.Durability };
        Store(disk, directory, booted);
        return booted;
    }

    /// <summary>Returns the identity in the newest intact copy, or null if neither file exists.</summary>
    /// <param name="problems">If not null, receives a message for each copy that is missing or corrupt.</param>
    /// <exception cref="StorageCorruptedException">No copy is intact.</exception>
    /// <exception cref="NodeIdentityMismatchException">The directory's files have a different format.</exception>
    public static NodeIdentity? Read(IDisk disk, string directory, ICollection<string>? problems = null)
    {
        if (!Exists(disk, directory))
            return null;
        NodeIdentity? newest = null;
        foreach (string name in new[] { Name, CopyName })
        {
            string path = Path.Combine(directory, name);
            NodeIdentity? stored = ReadCopy(disk, path);
            if (stored is null)
                problems?.Add($"'{path}' is missing or corrupt");
            else if (newest is null || stored.BootCounter > newest.BootCounter)
                newest = stored;
        }

        return newest
            ?? throw new StorageCorruptedException($"'{Path.Combine(directory, Name)}' and its copy are both missing or corrupt");
    }

    private static NodeIdentity Create(IDisk disk, string directory, NodeIdentity configured, IRandomSource random)
    {
        if (disk.ListFiles(WalFormat.WalDirectory(directory)).Any(name => SegmentHeader.SequenceOf(name) is not null))
        {
            throw new StorageCorruptedException(
                $"'{directory}' contains a log but no identity file, so the node that cast its votes is unknown"
            );
        }

        Invariant.That(
            !configured.ClusterId.AsSpan().ContainsAny('\n', '\r') && configured.ClusterId.Length <= 256,
            "a ClusterId is a single line of at most 256 characters"
        );
        HardStateFile.Open(disk, directory, configured.Shards, isNew: true).Dispose();
        ulong incarnation;
        do
        {
            incarnation = random.NextUInt64();
        } while (incarnation == 0);

        return configured with
        {
            Incarnation = new Incarnation(incarnation),
            BootCounter = 0,
        };
    }

    private static void RequireSame<T>(string setting, T stored, T configured, string directory)
    {
        if (EqualityComparer<T>.Default.Equals(stored, configured))
            return;
        throw new NodeIdentityMismatchException($"{setting} is '{configured}', but '{directory}' was created with '{stored}'");
    }

    private static NodeIdentity? ReadCopy(IDisk disk, string path)
    {
        if (!disk.FileExists(path))
            return null;
        using IDiskFile file = disk.Open(path, create: false);
        byte[] content = new byte[Math.Min(file.Length, WalFormat.BlockBytes)];
        int read = file.ReadAt(0, content);
        return TryParse(content.AsSpan(0, read));
    }

    /// <summary>
    /// Writes the identity to both copies. A crash leaves at least one intact copy, from this start or the previous one.
    /// </summary>
    private static void Store(IDisk disk, string directory, NodeIdentity identity)
    {
        byte[] content = Encode(identity);
        string first = Path.Combine(directory, Name);
        if (!disk.FileExists(first))
            Create(disk, directory, content);

        // Overwrite the possibly corrupt copy first, because the other may be the only good one.
        bool firstIsIntact = ReadCopy(disk, first) is not null;
        Overwrite(disk, directory, firstIsIntact ? CopyName : Name, content);
        Overwrite(disk, directory, firstIsIntact ? Name : CopyName, content);
    }

    private static void Create(IDisk disk, string directory, byte[] content)
    {
        string fresh = Path.Combine(directory, NewName);
        using (IDiskFile file = disk.Open(fresh, create: true))
        {
            file.SetLength(0);
            file.WriteAt(0, content);
            file.DataSync();
        }

        disk.Rename(fresh, Path.Combine(directory, Name));
        disk.SyncDirectory(directory);
    }

    private static void Overwrite(IDisk disk, string directory, string name, byte[] content)
    {
        string path = Path.Combine(directory, name);
        bool created = !disk.FileExists(path);
        using (IDiskFile file = disk.Open(path, create: true))
        {
            file.WriteAt(0, content);
            file.DataSync();
        }

        if (created)
            disk.SyncDirectory(directory);
    }

    private static byte[] Encode(NodeIdentity identity)
    {
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"format={Format}\ncluster={identity.ClusterId}\nnode={identity.NodeId}\n"
                + $"incarnation={identity.Incarnation}\nshards={identity.Shards}\ndurability={identity.Durability}\n"
                + $"boot={identity.BootCounter}\n"
        );
        byte[] content = new byte[WalFormat.BlockBytes];
        content.AsSpan().Fill(Padding);
        Encoding.UTF8.GetBytes($"{text}crc32c={Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}\n", content);
        return content;
    }

    private static NodeIdentity? TryParse(ReadOnlySpan<byte> content)
    {
        int crcLine = content.LastIndexOf("crc32c="u8);
        if (crcLine < 0)
            return null;
        string expected = $"crc32c={Crc32C.Compute(content[..crcLine]):x8}\n";
        ReadOnlySpan<byte> rest = content[crcLine..];
        if (rest.Length < expected.Length || Encoding.UTF8.GetString(rest[..expected.Length]) != expected)
            return null;
        if (rest[expected.Length..].ContainsAnyExcept(Padding))
            return null;
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string line in Encoding.UTF8.GetString(content[..crcLine]).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            int equals = line.IndexOf('=', StringComparison.Ordinal);
            if (equals > 0)
                values[line[..equals]] = line[(equals + 1)..];
        }

        string? format = values.GetValueOrDefault("format");
        if (format is not null and not Format)
        {
            throw new NodeIdentityMismatchException(
                $"the data directory was created by a version of this program that uses the format '{format}'; "
                    + $"this version reads and writes '{Format}'"
            );
        }

        return
            format is not null
            && values.TryGetValue("cluster", out string? cluster)
            && values.TryGetValue("durability", out string? durability)
            && int.TryParse(values.GetValueOrDefault("node"), CultureInfo.InvariantCulture, out int node)
            && int.TryParse(values.GetValueOrDefault("shards"), CultureInfo.InvariantCulture, out int shards)
            && long.TryParse(values.GetValueOrDefault("boot"), CultureInfo.InvariantCulture, out long boot)
            && ulong.TryParse(
                values.GetValueOrDefault("incarnation"),
                NumberStyles.HexNumber,
                CultureInfo.InvariantCulture,
                out ulong incarnation
            )
            ? new NodeIdentity
            {
                ClusterId = cluster,
                NodeId = new NodeId(node),
                Incarnation = new Incarnation(incarnation),
                Shards = shards,
                Durability = durability,
                BootCounter = boot,
            }
            : null;
    }
}
