using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A node of the page table (the hash tree over a checkpoint's pages) as received from a peer. It consists of the hashes of its
/// 256 children, with 0 for a missing child.
/// </summary>
internal sealed class RemoteNode(ulong hash)
{
    private readonly ulong[] _hashes = new ulong[TableNode.FanOut];

    public ulong Hash { get; } = hash;

    public ulong this[int index] => _hashes[index];

    /// <summary>
    /// Decodes a node. Returns null if <paramref name="content"/> does not match the hash in <paramref name="name"/> or the node
    /// has no children.
    /// </summary>
    public static RemoteNode? Read(in PageName name, ReadOnlySpan<byte> content)
    {
        if (content.Length != PageName.NodeBytes)
            return null;
        var node = new RemoteNode(name.Hash);
        for (int i = 0; i < TableNode.FanOut; i++)
            node._hashes[i] = BinaryPrimitives.ReadUInt64LittleEndian(content[(i * 8)..]);
        bool isNamed = PageHash.Of(node._hashes, (ulong)name.Level) == name.Hash;
        return isNamed && node._hashes.AsSpan().IndexOfAnyExcept(0UL) >= 0 ? node : null;
    }

    /// <summary>Encodes a local node in the format that <see cref="Read"/> decodes.</summary>
    public static void Write(TableNode node, Span<byte> content)
    {
        for (int i = 0; i < TableNode.FanOut; i++)
            BinaryPrimitives.WriteUInt64LittleEndian(content[(i * 8)..], node[i].Hash);
    }
}
