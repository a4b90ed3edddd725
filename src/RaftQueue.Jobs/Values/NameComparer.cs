using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>Compares names by content, so that a span of a command can be used as the lookup key.</summary>
public sealed class NameComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    public bool Equals(byte[]? one, byte[]? other) => one.AsSpan().SequenceEqual(other);

    public int GetHashCode(byte[] name) => GetHashCode(name.AsSpan());

    public bool Equals(ReadOnlySpan<byte> name, byte[] other) => name.SequenceEqual(other);

    public int GetHashCode(ReadOnlySpan<byte> name) => (int)StableHash.Hash64(name);

    public byte[] Create(ReadOnlySpan<byte> name) => name.ToArray();
}
