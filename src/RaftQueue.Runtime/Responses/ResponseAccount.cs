namespace RaftQueue.Runtime;

/// <summary>
/// One request's part of the <see cref="ResponseMemory"/>. Only the apply loop knows the size of a result, so it charges the
/// account, and discards the result of a read or a lease that does not fit. The request then waits for memory and is repeated.
/// The account flows with the request's execution context, so that no read or lease can bypass it.
/// </summary>
public sealed class ResponseAccount : IDisposable
{
    /// <summary>Responses up to this size are not counted, because the connection limit already bounds them.</summary>
    public const int UnlimitedBytes = 16 * 1024;

    /// <summary>A request that reads more than this in several steps is a scan, which does not keep what it has read.</summary>
    private const long MaxAccumulatedBytes = 16 << 20;

    private static readonly AsyncLocal<ResponseAccount?> Ambient = new();

    private readonly ResponseMemory _memory;
    private long _resultBytes;
    private long _missingBytes;
    private int _isClosed;
    private int _isCounted;

    private ResponseAccount(ResponseMemory memory) => _memory = memory;

    /// <summary>The account of the current request, or null outside a request.</summary>
    public static ResponseAccount? Current => Ambient.Value;

    /// <summary>The caller's share, which is set before any charge. Callers without a share name have one in common.</summary>
    public string ShareName { get; set; } = "";

    /// <summary>Whether the results of reads are charged. This is only safe if the whole request can be repeated.</summary>
    public bool LimitsReads { get; set; }

    /// <summary>Whether a result was discarded, and the request has not received the memory for it since.</summary>
    public bool HasDiscarded => _missingBytes > 0;

    /// <summary>Whether the request has waited for memory. It must then not long-poll, because it holds that memory.</summary>
    public bool HasWaited { get; private set; }

    /// <summary>Whether the account holds memory while its share is exceeded or has requests that wait for memory.</summary>
    public bool IsContended => _memory.IsContended(this);

    internal long HeldBytes { get; set; }

    internal bool IsClosed => Volatile.Read(ref _isClosed) != 0;

    /// <summary>Opens an account, which is <see cref="Current"/> until the calling asynchronous method returns.</summary>
    public static ResponseAccount Open(ResponseMemory memory) => Ambient.Value = new ResponseAccount(memory);

    /// <summary>
    /// Charges an encoded response in place of its results. If this returns false, the response must not wait for its client.
    /// </summary>
    public bool TryHold(int responseBytes) => TryRaise(responseBytes, mayUseReserve: true);

    /// <summary>Waits for the memory that the discarded result needs. Returns false if the wait is canceled first.</summary>
    public async Task<bool> WaitAsync(CancellationToken cancellationToken)
    {
        long bytes = _missingBytes;
        Release(); // Requests that held memory while they waited could block each other.
        HasWaited = await _memory.WaitAsync(this, bytes, cancellationToken).ConfigureAwait(false);
        _missingBytes = HasWaited ? 0 : bytes;
        return HasWaited;
    }

    /// <summary>Returns the memory. The account can be charged again.</summary>
    public void Release()
    {
        (_resultBytes, _missingBytes) = (0, 0);
        if (Volatile.Read(ref _isCounted) != 0)
            _memory.Return(this);
    }

    public void Dispose()
    {
        // An abandoned read can be charged concurrently. With this fence and that of TryRaise, one side sees the other.
        Interlocked.Exchange(ref _isClosed, 1);
        Release();
    }

    /// <summary>Like <see cref="TryReserve"/>, but adds a result to those that the request has read before.</summary>
    internal bool TryAdd(int resultBytes)
    {
        // A request can read several shards at the same time.
        long totalBytes = Math.Min(Interlocked.Add(ref _resultBytes, resultBytes), MaxAccumulatedBytes);
        return resultBytes == 0 || TryReserve(Math.Max(resultBytes, totalBytes));
    }

    /// <summary>Charges a result, or returns false if it must be discarded. Called on the apply loop.</summary>
    internal bool TryReserve(long totalBytes)
    {
        if (TryRaise(totalBytes, mayUseReserve: HasWaited))
            return true;
        for (long seen = 0; seen < totalBytes; seen = Volatile.Read(ref _missingBytes))
            Interlocked.CompareExchange(ref _missingBytes, totalBytes, seen);
        return false;
    }

    private bool TryRaise(long totalBytes, bool mayUseReserve)
    {
        if (totalBytes <= UnlimitedBytes)
            return true;
        Interlocked.Exchange(ref _isCounted, 1);
        return IsClosed || _memory.TryRaise(this, totalBytes, mayUseReserve);
    }
}
