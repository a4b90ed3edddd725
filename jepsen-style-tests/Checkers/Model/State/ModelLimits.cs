using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Named limits, each of which applies to all jobs that name it, in any queue.</summary>
/// <remarks>
/// A setting whose name ends in <c>*</c> applies separately to each matching name, and the longest match wins. A name without a
/// setting imposes no limit.
/// </remarks>
public sealed class ModelLimits
{
    private const long MaxRateWaitMs = 5_000;

    private readonly Dictionary<string, Limit> _settings = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ModelLimitUse> _uses = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (string Queue, long UntilMs)> _turns = new(StringComparer.Ordinal);

    public long Now { get; set; }

    public VersionGates Gates { get; set; } = new(Primitives.ClusterVersions.Newest);

    public int Count => _settings.Count;

    /// <summary>Returns the setting stored under exactly this name.</summary>
    public Limit? Get(string name) => _settings.GetValueOrDefault(name);

    /// <summary>Sets a limit, or removes it if <paramref name="limit"/> is null.</summary>
    public void Set(string name, Limit? limit)
    {
        if (limit is null)
            _settings.Remove(name);
        else
            _settings[name] = limit;
        Claims.Clear();
    }

    /// <summary>Returns the effective setting for a name, taking wildcards into account.</summary>
    public Limit? For(string name) => Get(name) ?? PatternFor(name);

    public Limit? PatternFor(string name) =>
        _settings
            .Where(set => set.Key.EndsWith('*') && name.StartsWith(set.Key[..^1], StringComparison.Ordinal))
            .OrderBy(set => set.Key.Length)
            .LastOrDefault()
            .Value;

    /// <summary>Returns whether the limit has a permit for a job.</summary>
    /// <param name="job">The job, which may use a permit that is reserved for it; null for any job.</param>
    /// <param name="starts">
    /// False if the job is resuming an expired lease instead of starting, so that the rate does not apply.
    /// </param>
    /// <param name="queue">The queue that wants to start a job, or null to ignore whose turn it is.</param>
    public bool HasPermit(string name, ModelJob? job = null, bool starts = true, string? queue = null)
    {
        if (For(name) is not { } limit)
            return true;
        ModelClaim? claim = ClaimOn(name);
        if (Gates.PriorityPrecedesReservations && job?.Priority > claim?.Job.Priority)
            claim = null;
        bool isOthersTurn = starts && queue is not null && IsOthersTurn(name, queue);
        int Withheld(bool isReserved) => (isReserved ? claim!.Job != job : isOthersTurn) ? 1 : 0;
        return UseOf(name).HasSlot(limit, Withheld(claim is { ReservesSlot: true }))
            && (!starts || UseOf(name).HasStart(limit, Now, Withheld(claim is { ReservesStart: true })));
    }

    public bool IsOthersTurn(string name, string queue) =>
        _turns.TryGetValue(name, out (string Queue, long UntilMs) turn) && turn.UntilMs > Now && turn.Queue != queue;

    /// <summary>Withholds a permit from other queues, unless one is reserved for a job.</summary>
    public ResultCode ReserveTurn(ReserveTurnCommand turn)
    {
        ArgumentNullException.ThrowIfNull(turn);
        _turns[Encoding.UTF8.GetString(turn.Limit)] = (Encoding.UTF8.GetString(turn.Queue), Now + turn.DurationMs);
        return ResultCode.Ok;
    }

    /// <summary>Takes the permits for a new lease, which ends its queue's turns at those limits.</summary>
    public void Start(ModelJob job)
    {
        ArgumentNullException.ThrowIfNull(job);
        Take(job.AllLimits, starts: true);
        foreach (string name in job.AllLimits.Where(name => _turns.GetValueOrDefault(name).Queue == job.Queue.Name))
            _turns.Remove(name);
    }

    /// <summary>Returns whether the named rate limit will still allow no job to start after the given time has passed.</summary>
    public bool IsRateExhaustedFor(string name, long durationMs) =>
        For(name) is { } limit && !UseOf(name).HasStart(limit, Now + durationMs, reserved: 0);

    /// <summary>
    /// Returns the name of the first limit, among the job's and its queue's, that has no free permit for the job, or null if the
    /// job may start. If <c>starts</c> is false, only concurrency is checked and rates are ignored.
    /// </summary>
    public string? FirstFull(ModelJob job, bool starts = true)
    {
        ArgumentNullException.ThrowIfNull(job);
        return job.AllLimits.FirstOrDefault(name => !HasPermit(name, job, starts, job.Queue.Name));
    }

    public bool HavePermits(ModelJob job, bool starts = true) => FirstFull(job, starts) is null;

    /// <summary>
    /// For each limit name, the job that is waiting for several limits and for which permits of this one may be reserved (a
    /// <see cref="ModelClaim"/>). Expired entries are included.
    /// </summary>
    internal Dictionary<string, ModelClaim> Claims { get; } = new(StringComparer.Ordinal);

    internal ModelClaim? ClaimOn(string name) =>
        Claims.GetValueOrDefault(name) is { } claim && claim.UntilMs > Now ? claim : null;

    public void Take(IReadOnlyList<string> names, bool starts)
    {
        ArgumentNullException.ThrowIfNull(names);
        foreach (string name in names)
            UseOf(name).Take(For(name), Now, starts);
    }

    public void Release(IReadOnlyList<string> names)
    {
        ArgumentNullException.ThrowIfNull(names);
        foreach (string name in names)
            UseOf(name).Release();
    }

    /// <summary>Returns the number of leased jobs that use the limit.</summary>
    public long Running(string name) => _uses.GetValueOrDefault(name)?.Running ?? 0;

    /// <summary>
    /// Registers the job with each of its limits until the given time, so that permits can be reserved for it and younger jobs
    /// cannot starve it. Permits are reserved in order: a rate limit's permit is reserved only once the job could get permits
    /// from all its rate limits with a longer period and, unless the rate is slow, from all its concurrency limits.
    /// </summary>
    internal void Claim(ModelJob job, long untilMs)
    {
        string[] needed = PermitsOf(job);
        bool reserves = job.Queue.IsNomineeOvertaken && !needed.Any(name => IsRateExhaustedFor(name, MaxRateWaitMs));
        string[] patterns = [.. needed.Where(name => PatternFor(name) is not null)];
        bool reservesShared = job.Queue.IsOvertakenByFewerLimits || patterns.All(name => HasPermit(name, job, starts: false));
        foreach (string name in needed)
        {
            bool isSlow = job.Queue.IsNomineeOvertaken && SpanMsOf(name) > For(name)!.Rate?.Permits * MaxRateWaitMs;
            bool reservesStart =
                (isSlow || (reserves && needed.All(other => HasPermit(other, job, starts: false))))
                && needed.All(other => SpanMsOf(other) <= SpanMsOf(name) || HasPermit(other, job));
            bool reservesSlot = reserves && (reservesShared || isSlow || patterns.Contains(name));
            Claims[name] = new ModelClaim(job, untilMs, reservesSlot || reservesStart, reservesStart);
        }
    }

    internal void DropClaims(ModelJob job)
    {
        foreach (string name in Claims.Keys.Where(name => Claims[name].Job == job).ToList())
            Claims.Remove(name);
    }

    internal bool MayClaim(ModelJob job) =>
        PermitsOf(job) is { Length: > 1 } needed && needed.All(name => For(name)!.Concurrency != 0);

    internal string[] PermitsOf(ModelJob job) => [.. job.AllLimits.Where(name => For(name) is not null)];

    private long SpanMsOf(string name) => For(name)!.Rate?.PerMs ?? 0;

    internal bool Outranks(ModelJob? job, ModelJob? other) =>
        Gates.PriorityPrecedesReservations && job?.Priority > other?.Priority;

    internal static (int Priority, ulong Sequence) RankOf(ModelJob job) => (-job.Priority, job.Sequence);

    internal static bool Precedes(ModelJob job, ModelJob other) => RankOf(job).CompareTo(RankOf(other)) < 0;

    private ModelLimitUse UseOf(string name)
    {
        if (!_uses.TryGetValue(name, out ModelLimitUse? use))
            _uses.Add(name, use = new ModelLimitUse());
        return use;
    }
}
