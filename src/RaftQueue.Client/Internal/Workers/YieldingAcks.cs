namespace RaftQueue.Client;

/// <summary>
/// Sends a worker's acks with <see cref="Ack.UnlessCancelled"/> if the cluster supports it. The role "work" may not read the
/// cluster version, so only a rejection shows that it does not. The field is then omitted for a while, because every rejection
/// costs further requests.
/// </summary>
internal sealed class YieldingAcks(RaftQueueLeaseClient leases)
{
    private long _supportedFrom;

    /// <summary>How long the field is omitted after a rejection.</summary>
    public TimeSpan Pause { get; set; } = TimeSpan.FromSeconds(10);

    public Ack Mark(Ack ack) =>
        Environment.TickCount64 < Volatile.Read(ref _supportedFrom) ? ack : ack with { UnlessCancelled = true };

    public async Task<LeaseResult> SendAsync(Ack ack, CancellationToken cancellationToken)
    {
        try
        {
            return await leases.AckAsync(ack, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (IsUnsupported(exception))
        {
            Volatile.Write(ref _supportedFrom, Environment.TickCount64 + (long)Pause.TotalMilliseconds);
            return await leases.AckAsync(ack with { UnlessCancelled = null }, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>A cluster of version 4 may also have nodes of release 1.2.0, which do not know the field.</summary>
    private static bool IsUnsupported(RaftQueueException exception) =>
        exception.Code == "upgrade_required"
        || exception.Errors.Any(error => error.Pointer.EndsWith("/unlessCancelled", StringComparison.Ordinal));
}
