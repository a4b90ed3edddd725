using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>Owns the <see cref="AdmissionQueue"/> of each route, and reports what the node sheds. Thread-safe.</summary>
internal sealed class NodeAdmission(Node node, IClock clock, ILogger logger, bool ownsThreadPool = false) : ILoadSignals
{
    /// <summary>
    /// An overload is reported until nothing was shed for this long, so that no scrape of the metrics misses it.
    /// </summary>
    private const long ReportedMs = 60_000;

    private readonly ConcurrentDictionary<string, AdmissionQueue> _queues = new(StringComparer.OrdinalIgnoreCase);
    private readonly CpuShortage _cpu = new(
        () => ThreadPool.PendingWorkItemCount > 0 || node.IsBusy,
        node.ReportCpuShortage,
        ownsThreadPool ? ThreadPoolSize.FitTo : null
    );
    private long _requestCount;
    private long _offeredCost;
    private long _shedCount;
    private long _abandonedCount;
    private long _shedAtMs = long.MinValue / 2;
    private long _shedBeforeOverload;
    private bool _isOverloaded;

    public static Problem Rejection { get; } =
        new(ProblemCode.Overloaded, "This node is overloaded; nothing was applied. Retry later, or reduce the load.");

    public long NowMs => clock.MonotonicMicroseconds / 1000;

    public long RequestCount => Volatile.Read(ref _requestCount);

    public long CommitMs => node.CommitMs;

    public long SyncMs => node.SyncMs;

    public bool IsReady => node.IsReady;

    public bool IsShortOfCpu => _cpu.IsShort() || node.IsPeerShortOfCpu;

    public long ShedCount => Volatile.Read(ref _shedCount);

    public long AbandonedCount => Volatile.Read(ref _abandonedCount);

    public bool IsOverloaded => Volatile.Read(ref _isOverloaded);

    /// <summary>Whether a request was shed within the last few seconds, or the shedding was prolonged.</summary>
    public bool IsShedding => NowMs - Volatile.Read(ref _shedAtMs) < 3_000;

    /// <summary>
    /// Names a request's route, such as <c>POST /v1/queues/*/jobs</c>. A path's parameter is almost always its third segment, so
    /// the listener can name a route without the web server's routing.
    /// </summary>
    public static string RouteOf(ReadOnlySpan<char> method, ReadOnlySpan<char> path)
    {
        Span<Range> segments = stackalloc Range[5];
        return path.Split(segments, '/') < 4
            ? $"{method} {path}"
            : $"{method} {path[..segments[3].Start]}*{path[segments[3].End..]}";
    }

    /// <summary>Returns a route's queue. The route must exist, because queues are never removed.</summary>
    public AdmissionQueue QueueOf(RequestClass request) =>
        FindQueue(request.Route)
        ?? _queues.GetOrAdd(request.Route, new AdmissionQueue(this, request.Lane == WorkLane.Status, request.IsProtected));

    /// <summary>Returns null for a route that is exempt, does not exist, or has had no request.</summary>
    public AdmissionQueue? FindQueue(string route) => _queues.GetValueOrDefault(route);

    public long AddOfferedCost(int cost) => Interlocked.Add(ref _offeredCost, cost);

    public void CountRequest() => Interlocked.Increment(ref _requestCount);

    public void CountAbandoned() => Interlocked.Increment(ref _abandonedCount);

    public void CountShed(string route, string shareName)
    {
        Interlocked.Increment(ref _shedCount);
        Volatile.Write(ref _shedAtMs, NowMs);
        if (!Interlocked.Exchange(ref _isOverloaded, true))
            ServerLog.Overloaded(logger, shareName.Length == 0 ? route : $"{route} of the token '{shareName}'");
    }

    /// <summary>Keeps <see cref="IsShedding"/> true while Linux drops a flood's connections, which nothing counts.</summary>
    public void ProlongShedding()
    {
        if (IsShedding)
            Volatile.Write(ref _shedAtMs, NowMs);
    }

    /// <summary>Must be called every second.</summary>
    public void Sweep()
    {
        foreach ((_, AdmissionQueue queue) in _queues)
            queue.Sweep();
        if (NowMs - Volatile.Read(ref _shedAtMs) < ReportedMs || !Interlocked.Exchange(ref _isOverloaded, false))
            return;
        long total = ShedCount;
        ServerLog.OverloadEnded(logger, total - _shedBeforeOverload);
        _shedBeforeOverload = total;
    }
}
