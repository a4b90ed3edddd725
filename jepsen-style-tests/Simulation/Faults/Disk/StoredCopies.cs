using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Inspects the hard state, identity and log files on a simulated disk without using the server's code. See
/// docs/internals/formats.md for the layout.
/// </summary>
internal static class StoredCopies
{
    public const int HardStateHeader = 40;
    public const int HardStateRow = 20;

    public const int Slots = 2;

    private const int GenerationAt = 8;
    private const int FlagsAt = 16;
    private const uint LostFlag = 2;

    public static readonly string[] HardStates = ["/data/hardstate-a", "/data/hardstate-b"];

    private static readonly string[] Identities = ["/data/identity", "/data/identity-copy"];

    /// <summary>Returns the parts of the disk that contain corruption that has not been overwritten.</summary>
    public static CorruptedParts CorruptionOn(FakeDisk disk)
    {
        CorruptedParts corrupted = CorruptedParts.None;
        foreach (string path in disk.CorruptedFiles())
            corrupted |= PartOf(path);
        return corrupted;
    }

    /// <summary>Returns whether a power loss would lose part of the log.</summary>
    public static bool HasUnsyncedLog(FakeDisk disk) =>
        disk.ListFiles("/data/wal")
            .Any(name => name.EndsWith(".seg", StringComparison.Ordinal) && disk.UnsyncedPages($"/data/wal/{name}").Count > 0);

    /// <summary>
    /// Returns whether the stored term and vote are usable. Each of the two slots that are written alternately must be intact in
    /// at least one hard state file, and the newest copy must not carry the flag that marks the term and vote as lost.
    /// </summary>
    public static bool HasIntactHardState(FakeDisk disk)
    {
        List<byte[]> files = [.. HardStates.Where(disk.FileExists).Select(disk.ReadAll)];
        bool hasAll = Enumerable.Range(0, Slots).All(slot => files.Exists(file => IsHardState(Slot(file, slot))));
        return hasAll
            && (
                BinaryPrimitives.ReadUInt32LittleEndian(files.Select(NewestHardState).MaxBy(GenerationOf).AsSpan(FlagsAt))
                & LostFlag
            ) == 0;
    }

    /// <summary>
    /// Returns the newest intact copy of the term and vote in one hard state file, or an empty array if there is none.
    /// </summary>
    public static byte[] NewestHardState(byte[] file) =>
        Enumerable.Range(0, Slots).Select(slot => Slot(file, slot).ToArray()).Where(copy => IsHardState(copy)).MaxBy(GenerationOf)
        ?? [];

    public static bool HasIdentity(FakeDisk disk) => IntactFiles(disk, Identities, IsIdentity).Any();

    public static bool IsHardState(ReadOnlySpan<byte> content)
    {
        if (content.Length < HardStateHeader)
            return false;
        int shards = BinaryPrimitives.ReadInt32LittleEndian(content[20..]);
        if (shards is < 1 or > ushort.MaxValue)
            return false;
        int covered = HardStateHeader + (shards * HardStateRow);
        return covered + sizeof(uint) <= content.Length
            && BinaryPrimitives.ReadUInt32LittleEndian(content[covered..]) == Crc32C.Compute(content[..covered]);
    }

    /// <summary>
    /// Returns the bytes of one stored copy of the term and vote, intact or not, or null if that copy has not been written yet.
    /// </summary>
    public static byte[]? HardStateAt(FakeDisk disk, int file, int slot)
    {
        if (!disk.FileExists(HardStates[file]))
            return null;
        byte[] copy = Slot(disk.ReadAll(HardStates[file]), slot).ToArray();
        return copy.AsSpan().ContainsAnyExcept((byte)0) ? copy : null;
    }

    /// <summary>
    /// Returns the generation (the write counter) of the term and vote stored in this file and slot, or 0 if that copy is missing
    /// or corrupt.
    /// </summary>
    public static long GenerationAtSlot(FakeDisk disk, int file, int slot) =>
        HardStateAt(disk, file, slot) is { } copy && IsHardState(copy) ? GenerationOf(copy) : 0;

    public static int SlotBytes(FakeDisk disk, int file) => (int)(disk.LengthOf(HardStates[file]) ?? 0) / Slots;

    private static ReadOnlySpan<byte> Slot(byte[] file, int slot) =>
        file.AsSpan(slot * (file.Length / Slots), file.Length / Slots);

    private static long GenerationOf(byte[] copy) =>
        copy.Length == 0 ? 0 : BinaryPrimitives.ReadInt64LittleEndian(copy.AsSpan(GenerationAt));

    private static CorruptedParts PartOf(string path) =>
        Path.GetFileName(path) switch
        {
            "checkpoint" => CorruptedParts.Checkpoints,
            string name when name.EndsWith(".seg", StringComparison.Ordinal) => CorruptedParts.Log,
            string name when name.StartsWith("hardstate", StringComparison.Ordinal) => CorruptedParts.HardState,
            string name when name.StartsWith("identity", StringComparison.Ordinal) => CorruptedParts.Identity,
            _ => CorruptedParts.None, // a segment awaiting reuse
        };

    private static IEnumerable<byte[]> IntactFiles(FakeDisk disk, IEnumerable<string> paths, Func<byte[], bool> isIntact) =>
        paths.Where(disk.FileExists).Select(disk.ReadAll).Where(isIntact);

    /// <summary>
    /// An identity file consists of text lines, the last of which is a checksum of the others, padded with empty lines.
    /// </summary>
    private static bool IsIdentity(byte[] content)
    {
        string text = Encoding.Latin1.GetString(content).TrimEnd('\n');
        int at = text.LastIndexOf('\n') + 1;
        return text[at..] == string.Create(CultureInfo.InvariantCulture, $"crc32c={Crc32C.Compute(content.AsSpan(0, at)):x8}");
    }
}
