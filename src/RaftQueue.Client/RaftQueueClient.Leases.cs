using System.Text;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    private readonly LeaseVerb<Ack> _ack;
    private readonly LeaseVerb<Nack> _nack;
    private readonly LeaseVerb<Extend> _extend;
    private readonly LeaseVerb<Release> _release;
    private readonly LeaseVerb<Reschedule> _reschedule;

    // State writes can be large and slow, so plain extensions must not share their requests.
    private readonly LeaseVerb<Extend> _writeState;

    /// <summary>Returns whether both clients use the same cluster. Test queues differ only in their handlers.</summary>
    internal bool HasSameServers(RaftQueueClient other) =>
        _options.Handler == other._options.Handler && _options.Servers.ToHashSet().SetEquals(other._options.Servers);

    internal LeaseVerb<Extend> Extensions => _extend;

    /// <summary>Returns how many of the first outcomes fit into one lease request, which is at least one.</summary>
    internal int CountThatFit(IEnumerable<object> outcomes) => _ack.CountThatFit(outcomes.Select(SizeOf));

    private int SizeOf(object outcome) =>
        outcome switch
        {
            Ack ack => _ack.SizeOf(ack),
            Nack nack => _nack.SizeOf(nack),
            _ => _reschedule.SizeOf((Reschedule)outcome),
        };

    private static int CountBytes(JsonText? value) => Encoding.UTF8.GetByteCount(value?.Text ?? "");

    /// <summary>
    /// Marks a job as succeeded. Concurrent calls are batched into shared requests, as are calls to the other lease operations.
    /// </summary>
    public Task<LeaseResult> AckAsync(string token, JsonText? result = null, CancellationToken cancellationToken = default) =>
        AckAsync(new Ack(token, result), cancellationToken);

    /// <summary>Marks a job as succeeded and enqueues its follow-up jobs.</summary>
    public Task<LeaseResult> AckAsync(Ack ack, CancellationToken cancellationToken = default) =>
        _ack.SendAsync(ack, cancellationToken);

    /// <summary>
    /// Marks jobs as succeeded. Acks that were not applied, or whose outcome is unknown, are retried for up to the client's
    /// <c>WorkerRetryFor</c> setting.
    /// </summary>
    public Task<IReadOnlyList<LeaseResult>> AckAsync(IReadOnlyList<Ack> acks, CancellationToken cancellationToken = default) =>
        _ack.SendAsync(acks, cancellationToken);

    /// <summary>Marks the current attempt of a job as failed.</summary>
    public Task<LeaseResult> NackAsync(Nack nack, CancellationToken cancellationToken = default) =>
        _nack.SendAsync(nack, cancellationToken);

    /// <summary>Marks the current attempts of several jobs as failed.</summary>
    public Task<IReadOnlyList<LeaseResult>> NackAsync(IReadOnlyList<Nack> nacks, CancellationToken cancellationToken = default) =>
        _nack.SendAsync(nacks, cancellationToken);

    /// <summary>Extends a lease.</summary>
    public Task<LeaseResult> ExtendAsync(Extend extend, CancellationToken cancellationToken = default) =>
        (extend.ResumeState is null ? _extend : _writeState).SendAsync(extend, cancellationToken);

    /// <summary>Extends several leases.</summary>
    public Task<IReadOnlyList<LeaseResult>> ExtendAsync(
        IReadOnlyList<Extend> extends,
        CancellationToken cancellationToken = default
    ) => _extend.SendAsync(extends, cancellationToken);

    /// <summary>Releases a job back to its queue without counting the attempt.</summary>
    public Task<LeaseResult> ReleaseAsync(Release release, CancellationToken cancellationToken = default) =>
        _release.SendAsync(release, cancellationToken);

    /// <summary>Releases several jobs back to their queues without counting the attempts.</summary>
    public Task<IReadOnlyList<LeaseResult>> ReleaseAsync(
        IReadOnlyList<Release> releases,
        CancellationToken cancellationToken = default
    ) => _release.SendAsync(releases, cancellationToken);

    /// <summary>Marks a run as succeeded and schedules the same job to run again.</summary>
    public Task<LeaseResult> RescheduleAsync(Reschedule reschedule, CancellationToken cancellationToken = default) =>
        _reschedule.SendAsync(reschedule, cancellationToken);

    /// <summary>Marks several runs as succeeded and schedules the same jobs to run again.</summary>
    public Task<IReadOnlyList<LeaseResult>> RescheduleAsync(
        IReadOnlyList<Reschedule> reschedules,
        CancellationToken cancellationToken = default
    ) => _reschedule.SendAsync(reschedules, cancellationToken);
}
