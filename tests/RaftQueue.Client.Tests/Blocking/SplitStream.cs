namespace RaftQueue.Client.Tests;

/// <summary>A connection that discards requests, and delivers a response in pieces of random sizes.</summary>
internal sealed class SplitStream(Random random) : MemoryStream
{
    private readonly int _maxPieceBytes = 1 << random.Next(18);

    public ReadOnlyMemory<byte> Unread { get; set; }

    /// <summary>Whether a read found no input, which would block on a connection that stays open.</summary>
    public bool HasReadPastEnd { get; private set; }

    public override int Read(Span<byte> buffer)
    {
        HasReadPastEnd |= Unread.IsEmpty;
        int count = Math.Min(Math.Min(buffer.Length, Unread.Length), 1 + random.Next(_maxPieceBytes));
        Unread.Span[..count].CopyTo(buffer);
        Unread = Unread[count..];
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));
}
