using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Describes the corruption of one copy of a node's hard state (term and vote), which is stored in two slots in each of two
/// files.
/// </summary>
/// <param name="File">The index into <see cref="StoredCopies.HardStates"/>.</param>
/// <param name="Slot">The slot within the file.</param>
/// <param name="At">The byte offset of the corruption or, for a misdirected write, the slot of the source file.</param>
internal sealed record HardStateCorruption(DiskCorruptionKind Way, int File, int Slot, int At, string Source)
{
    private const int Bits = 8;

    /// <summary>
    /// Whether this corruption always invalidates the affected copy of the hard state, so that the node detects it.
    /// </summary>
    public bool IsDetectable => Way is DiskCorruptionKind.Flipped or DiskCorruptionKind.Zeroed;

    private string Path => StoredCopies.HardStates[File];

    /// <summary>Picks a random corruption, or returns null if the chosen copy was never written.</summary>
    public static HardStateCorruption? Draw(FakeDisk disk, SplitMix64 random)
    {
        int file = (int)random.NextBelow(StoredCopies.HardStates.Length);
        int slot = (int)random.NextBelow(StoredCopies.Slots);
        if (StoredCopies.HardStateAt(disk, file, slot) is not { } copy)
            return null;
        var way = (DiskCorruptionKind)random.NextBelow(Enum.GetValues<DiskCorruptionKind>().Length);
        int used = copy.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        // The candidate sources for a misdirected write: usually a hard state file, and sometimes an unrelated file.
        string[] sources =
        [
            StoredCopies.HardStates[1 - file],
            StoredCopies.HardStates[file],
            StoredCopies.HardStates[1 - file],
            "/data/identity",
        ];
        string source = sources[(int)random.NextBelow(sources.Length)];
        int at =
            way == DiskCorruptionKind.Misdirected
                ? (int)random.NextBelow(StoredCopies.Slots)
                : 1 + (int)random.NextBelow(used - 1);
        return disk.FileExists(source) ? new HardStateCorruption(way, file, slot, at, source) : null;
    }

    public void Apply(FakeDisk disk)
    {
        int bytes = StoredCopies.SlotBytes(disk, File);
        int offset = Slot * bytes;
        switch (Way)
        {
            case DiskCorruptionKind.Torn:
                disk.MakeStale(Path, offset + At, bytes - At);
                break;
            case DiskCorruptionKind.Misdirected:
                disk.CopyBlock(Source, At * bytes, Path, offset, bytes);
                break;
            case DiskCorruptionKind.Zeroed:
                disk.Blank(Path, offset, bytes);
                break;
            case DiskCorruptionKind.Stale:
                disk.MakeStale(Path, offset, bytes);
                break;
            default:
                disk.FlipBit(Path, offset + At, At % Bits);
                break;
        }
    }

    public override string ToString() =>
        $"{Path}, slot {Slot}: {Way switch
    {
        DiskCorruptionKind.Torn => $"previous contents from byte {At}",
        DiskCorruptionKind.Misdirected => $"the contents of {Source}, slot {At}",
        DiskCorruptionKind.Zeroed => "zeros",
        DiskCorruptionKind.Stale => "previous contents",
        _ => $"a bit of byte {At} flips",
    }}";
}
