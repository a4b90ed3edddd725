using System.Runtime.CompilerServices;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A page that is pinned in memory until <see cref="Dispose"/> is called. Its spans must not be used afterwards, because the page
/// may move to another frame.
/// </summary>
/// <remarks>
/// A page may be pinned several times concurrently, but must not be pinned for writing while only <see cref="PageIntent.Read"/>
/// handles are active, because they could keep seeing the old bytes. Reading while a write handle is active is allowed and sees
/// the writes.
/// </remarks>
public unsafe ref struct PageHandle
{
    private readonly byte* _bytes;
    private readonly ulong _check;
    private readonly uint _page;
    private readonly PageIntent _intent;
    private PageStore? _store;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal PageHandle(PageStore store, byte* bytes, uint page, PageIntent intent, ulong check)
    {
        _store = store;
        _bytes = bytes;
        _page = page;
        _intent = intent;
        _check = check;
    }

    public readonly PageNumber Page => new(_page);

    /// <summary>The page's 4,096 bytes, for reading.</summary>
    public readonly ReadOnlySpan<byte> Read => new(_bytes, PageStore.PageSize);

    /// <summary>
    /// The page's 4,096 bytes, for writing. Using this with <see cref="PageIntent.Read"/> violates an invariant.
    /// </summary>
    public readonly Span<byte> Write
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            Invariant.That(_intent == PageIntent.Write, "a page pinned for reading is not written");
            return new Span<byte>(_bytes, PageStore.PageSize);
        }
    }

    /// <summary>
    /// The page's 4,096 bytes, for code that handles pages pinned for either reading or writing. Writing to a page pinned with
    /// <see cref="PageIntent.Read"/> is a bug that only <see cref="PageStoreOptions.CheckReads"/> detects, so prefer
    /// <see cref="Read"/> and <see cref="Write"/>.
    /// </summary>
    public readonly Span<byte> Bytes => new(_bytes, PageStore.PageSize);

    /// <summary>Unpins the page. A second call does nothing.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Dispose()
    {
        PageStore? store = _store;
        if (store is null)
            return;
        _store = null;
        store.Unpin(_page, _intent, _check);
    }
}
