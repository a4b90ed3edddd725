using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Flips a bit in a node's in-memory state, in a byte that no command reads, so that page hashes differ but results do not.
/// Tracks which nodes have diverged and how they recovered. Only one bit flips per run, because after a second flip only an
/// operator could decide which state is correct.
/// </summary>
internal sealed class StateCorruptions
{
    private const int UnusedByteOffset = 4_000;

    private readonly HashSet<(NodeId Node, ShardId Shard)> _corrupted = [];

    /// <summary>Whether a bit flip has been injected into any node's in-memory state in this run.</summary>
    public bool Any { get; private set; }

    /// <summary>The number of nodes that stopped because a majority had a different state.</summary>
    public int Outvoted { get; private set; }

    /// <summary>
    /// The number of nodes that stopped to replay the log because no majority could decide which state was correct.
    /// </summary>
    public int Replayed { get; private set; }

    /// <summary>Returns whether the node's state was corrupt in any shard when it was last observed.</summary>
    public bool Has(NodeId node) => Any && _corrupted.Any(corrupted => corrupted.Node == node);

    /// <inheritdoc cref="Has(NodeId)"/>
    public bool Has(NodeId node, ShardId shard) => _corrupted.Contains((node, shard));

    /// <summary>Returns null if the bit was flipped, or else the reason why it was not.</summary>
    public string? Flip(SimulatedNode node, ShardId shard)
    {
        if (Any)
            return "a bit has already been flipped";
        ShardApply apply = node.Node!.Parts.Applies[shard.Value];
        if (apply.LacksState)
            return "it has no state yet";
        using PageHandle page = apply.State.Pages.Pin(PageNumber.Root, PageIntent.Write);
        page.Write[UnusedByteOffset] ^= 1;
        Any = true;
        _corrupted.Add((node.Id, shard));
        return null;
    }

    /// <summary>
    /// Updates whether the node's state has the flipped bit. Call this after each step, because the bit spreads to any node that
    /// copies a corrupt state and disappears when the state is rebuilt.
    /// </summary>
    public void Observe(NodeId node, ShardApply apply)
    {
        if (!Any)
            return;
        using PageHandle page = apply.State.Pages.Pin(PageNumber.Root, PageIntent.Read);
        if (page.Read[UnusedByteOffset] != 0)
            _corrupted.Add((node, apply.Shard));
        else if (!apply.LacksState)
            _corrupted.Remove((node, apply.Shard));
    }

    /// <summary>
    /// Returns whether the node may legitimately stop because its state differs from that of its peers. It may if its state
    /// contains the injected corruption, or if it stops to rebuild its state from the log, which correct nodes also do when no
    /// majority agrees on a state.
    /// </summary>
    public bool MayStop(SimulatedNode node)
    {
        if (!Any)
            return false;
        bool willReplay = node.Node!.Parts.Applies.Any(apply =>
            !node.Node.Parts.Files.HasReplayed(apply.Shard)
            && ReplayMarker.Read(node.Disk, node.Node.Parts.Files.DirectoryOf(apply.Shard)) is not null
        );
        if (willReplay)
            Replayed++;
        else if (Has(node.Id))
            Outvoted++;
        return willReplay || Has(node.Id);
    }
}
