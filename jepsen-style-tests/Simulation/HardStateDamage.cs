using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>Corruption of one copy of the hard state, which is stored in two slots in each of two files.</summary>
/// <param name="File">The index into <see cref="StoredCopies.HardStates"/>.</param>
/// <param name="Place">The slot within the file.</param>
/// <param name="At">The byte offset of the corruption, or the slot that is copied.</param>
internal sealed record HardStateDamage(DamageWay Way, int File, int Place, int At, string Source)
{
    private const int Bits = 8;

    /// <summary>Whether the corruption is certain to invalidate the copy.</summary>
    public bool IsNoticed => Way is DamageWay.Flipped or DamageWay.Zeroed;

    private string Path => StoredCopies.HardStates[File];

    /// <summary>Picks a random corruption, or returns null if the chosen copy was never written.</summary>
    public static HardStateDamage? Draw(FakeDisk disk, SplitMix64 random)
    {
        int file = (int)random.NextBelow(StoredCopies.HardStates.Length);
        int place = (int)random.NextBelow(StoredCopies.Places);
        if (StoredCopies.HardStateAt(disk, file, place) is not { } copy) return null;
        var way = (DamageWay)random.NextBelow(Enum.GetValues<DamageWay>().Length);
        int used = copy.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        // Usually copy from the other file or the other slot, and sometimes from a file that is not a hard state.
        string[] sources = [StoredCopies.HardStates[1 - file], StoredCopies.HardStates[file], StoredCopies.HardStates[1 - file], "/data/identity"];
        string source = sources[(int)random.NextBelow(sources.Length)];
        int at = way == DamageWay.Misdirected ? (int)random.NextBelow(StoredCopies.Places) : 1 + (int)random.NextBelow(used - 1);
        return disk.FileExists(source) ? new HardStateDamage(way, file, place, at, source) : null;
    }

    public void Do(FakeDisk disk)
    {
        int bytes = StoredCopies.PlaceBytes(disk, File);
        int offset = Place * bytes;
        switch (Way)
        {
            case DamageWay.Torn:
                disk.MakeStale(Path, offset + At, bytes - At);
                break;
            case DamageWay.Misdirected:
                disk.CopyBlock(Source, At * bytes, Path, offset, bytes);
                break;
            case DamageWay.Zeroed:
                disk.Blank(Path, offset, bytes);
                break;
            case DamageWay.Stale:
                disk.MakeStale(Path, offset, bytes);
                break;
            default:
                disk.FlipBit(Path, offset + At, At % Bits);
                break;
        }
    }

    public override string ToString() => $"{Path}, place {Place}: {Way switch
    {
        DamageWay.Torn => $"from byte {At} on what stood there before",
        DamageWay.Misdirected => $"what stands in {Source}, place {At}",
        DamageWay.Zeroed => "zeros",
        DamageWay.Stale => "what stood there before",
        _ => $"a bit of byte {At} flips",
    }}";
}
