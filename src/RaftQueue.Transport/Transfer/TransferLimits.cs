using RaftQueue.Primitives;

namespace RaftQueue.Transport;

public static class TransferLimits
{
    /// <summary>
    /// The maximum rate at which a node sends checkpoint data. All peers share one such limit, and each backup has its own.
    /// Sending at this rate uses about an eighth of a CPU core.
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
