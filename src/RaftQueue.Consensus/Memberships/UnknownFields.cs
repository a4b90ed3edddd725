namespace RaftQueue.Consensus;

/// <summary>
/// The flags and fields that a newer release added to a membership or a member. They are retained so that a membership has the
/// same bytes in every node's checkpoints as in the log. Compared by value.
/// </summary>
internal sealed record UnknownFields(byte Flags, byte[] Bytes)
{
    public static UnknownFields None { get; } = new(0, []);

    public bool Equals(UnknownFields? other) =>
        other is not null && Flags == other.Flags && Bytes.AsSpan().SequenceEqual(other.Bytes);

    public override int GetHashCode() => (Bytes.Length << 8) | Flags;
}
