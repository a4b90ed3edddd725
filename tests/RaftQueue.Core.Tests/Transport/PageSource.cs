using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>
/// A fake checkpoint whose pages contain their own number. The hash of a page is its number, and the hash of a tree node is its
/// level and number.
/// </summary>
internal sealed class PageSource(int pages) : ITransferSource
{
    private int _open;

    public (ShardId Shard, LogIndex AtLeast) LastRequest { get; private set; }

    public byte[] Info { get; set; } = [1, 2, 3];

    /// <summary>Gets or sets whether opening a checkpoint returns null instead of a reader.</summary>
    public bool HasNoCheckpoint { get; set; }

    /// <summary>
    /// Gets the number of requests that a reader serves before it reports its checkpoint as gone. Another checkpoint can then be
    /// opened.
    /// </summary>
    public int GoneAfter { get; init; } = int.MaxValue;

    /// <summary>Gets the number of readers that were opened and not yet disposed.</summary>
    public int Open => Volatile.Read(ref _open);

    public int Opened { get; private set; }

    public static PageName Page(uint number) => new(0, number, number);

    public static byte[] ContentOf(in PageName name)
    {
        byte[] content = new byte[name.ContentBytes];
        for (int i = 0; i + 8 <= content.Length; i += 8)
            BitConverter.TryWriteBytes(content.AsSpan(i), name.Hash + (ulong)i);
        return content;
    }

    ITransferReader? ITransferSource.Open(ShardId shard, LogIndex atLeast)
    {
        LastRequest = (shard, atLeast);
        if (HasNoCheckpoint)
            return null;
        Opened++;
        Interlocked.Increment(ref _open);
        return new Reader(this);
    }

    private sealed class Reader(PageSource source) : ITransferReader
    {
        private readonly int _pages = source.PagesNow;
        private int _requests;

        public ReadOnlyMemory<byte> InfoBytes { get; } = source.Info;

        public bool TryRead(ReadOnlySpan<PageName> names, Span<bool> found, Span<byte> contents, out int written)
        {
            written = 0;
            if (++_requests > source.GoneAfter)
                return false;
            for (int i = 0; i < names.Length; i++)
            {
                found[i] = names[i].Level > 0 || names[i].Number <= _pages;
                if (!found[i])
                    continue;
                ContentOf(names[i]).CopyTo(contents[written..]);
                written += names[i].ContentBytes;
            }

            return true;
        }

        public void Dispose() => Interlocked.Decrement(ref source._open);
    }

    private int PagesNow => pages;
}
