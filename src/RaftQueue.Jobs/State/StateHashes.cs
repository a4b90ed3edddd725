using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The state hashes of the last 100,000 entries, for comparison between nodes. They are kept in memory and are not part of the
/// replicated state.
/// </summary>
internal sealed class StateHashes
{
    private const int Capacity = 100_000;
    private const int BlockLength = 1_000;
    private readonly ulong[]?[] _ring = new ulong[Capacity / BlockLength][]; // blocks are allocated on first use
    private long _first;

    public void Add(LogIndex index, ulong hash)
    {
        if (_first == 0)
            _first = index.Value;
        int position = (int)(index.Value % Capacity);
        (_ring[position / BlockLength] ??= new ulong[BlockLength])[position % BlockLength] = hash;
    }

    public bool TryGet(LogIndex index, LogIndex newest, out ulong hash)
    {
        bool kept = _first != 0 && index.Value >= _first && index <= newest && newest - index < Capacity;
        int position = (int)(index.Value % Capacity);
        hash = kept ? _ring[position / BlockLength]![position % BlockLength] : 0;
        return kept;
    }
}
