using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The state hashes of the last 100,000 entries, for comparison between nodes. They are kept in memory and are not part of the
/// replicated state.
/// </summary>
internal sealed class StateHashes
{
    private const int Kept = 100_000;
    private const int OfABlock = 1_000;
    private readonly ulong[]?[] _ring = new ulong[Kept / OfABlock][]; // blocks are allocated on first use
    private long _first;

    public void Add(LogIndex index, ulong hash)
    {
        if (_first == 0) _first = index.Value;
        int place = (int)(index.Value % Kept);
        (_ring[place / OfABlock] ??= new ulong[OfABlock])[place % OfABlock] = hash;
    }

    public bool TryGet(LogIndex index, LogIndex newest, out ulong hash)
    {
        bool kept = _first != 0 && index.Value >= _first && index <= newest && newest - index < Kept;
        int place = (int)(index.Value % Kept);
        hash = kept ? _ring[place / OfABlock]![place % OfABlock] : 0;
        return kept;
    }
}
