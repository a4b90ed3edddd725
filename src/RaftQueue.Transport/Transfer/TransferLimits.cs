using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>The limits of checkpoint transfers.</summary>
public static class TransferLimits
{
    /// <summary>
    /// The rate limit for all fetching peers together, and separately for each backup. It costs about an eighth of a CPU core.
    /// </summary>
    public const long BytesPerSecond = 64 * 1024 * 1024;

    /// <summary>The maximum size of <see cref="ITransferReader.InfoBytes"/>.</summary>
    public const int MaxInfoBytes = 64 * 1024;

    /// <summary>
    /// The maximum number of pages and tree nodes in one request. It keeps the response under 64 KiB and off the large object
    /// heap.
    /// </summary>
    public const int MaxNames = 15;

    /// <summary>The maximum size of the pages and tree nodes in one response.</summary>
    public const int MaxContentBytes = MaxNames * PageName.PageBytes;

    /// <summary>The maximum number of outstanding requests, which limits the data in flight to 1 MiB.</summary>
    public const int MaxOutstanding = 16;
}
