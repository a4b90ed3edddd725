using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Overload;

/// <summary>An admission queue in virtual time, in front of a node that works on one request at a time.</summary>
internal sealed class SimulatedRoute : ILoadSignals
{
    private readonly List<Call> _waiting = [];
    private readonly Queue<Call> _inFlight = [];
    private long _busyUntilMs;
    private long _offeredCost;
    private double _cpuShare;

    public SimulatedRoute(bool isProtected = false) => Queue = new AdmissionQueue(this, isProtected: isProtected);

    public AdmissionQueue Queue { get; }

    public long NowMs { get; private set; }

    public long RequestCount => Calls.Count;

    public long CommitMs { get; set; } = 1;

    public long SyncMs { get; init; } = 1;

    public bool IsReady { get; set; } = true;

    public bool IsShortOfCpu => FixedCpuShortage ?? _cpuShare > 0.9;

    /// <summary>Makes the CPU's state independent of the route's work, which may run on the leader.</summary>
    public bool? FixedCpuShortage { get; set; }

    public long MsPerCost { get; init; } = 4;

    /// <summary>A delay that every request has, and that uses no capacity.</summary>
    public long LatencyMs { get; set; }

    public List<Call> Calls { get; } = [];

    /// <summary>How long a request that is exempt from admission, such as an ack, would wait now.</summary>
    public long QueueingMs => Math.Max(0, _busyUntilMs - NowMs);

    public void Stall(long ms) => _busyUntilMs = Math.Max(_busyUntilMs, NowMs) + ms;

    public long AddOfferedCost(int cost) => _offeredCost += cost;

    public void Send(string token = "", int cost = 1)
    {
        Calls.Add(new Call(token, NowMs, Queue.Enter(token, cost, ageMs: 0)));
        if (!Calls[^1].IsRejected)
            _waiting.Add(Calls[^1]);
    }

    /// <summary>Returns the calls that were made meanwhile.</summary>
    public List<Call> Run(int ms, params (int IntervalMs, string Token, int Cost)[] loads)
    {
        int before = Calls.Count;
        for (long endMs = NowMs + ms; NowMs < endMs; NowMs++)
        {
            foreach ((_, string token, int cost) in loads.Where(load => NowMs % load.IntervalMs == 0))
                Send(token, cost);
            while (_inFlight.TryPeek(out Call? call) && call.EndsAtMs <= NowMs)
                Queue.Leave(_inFlight.Dequeue().Ticket!);
            _cpuShare += ((QueueingMs > 0 ? 1 : 0) - _cpuShare) / 100;
            if (NowMs % 1_000 == 0)
                Queue.Sweep();
            _waiting.RemoveAll(TryStart);
        }

        return Calls[before..];
    }

    private bool TryStart(Call call)
    {
        if (!call.Ticket!.IsInFlight)
            return false;
        Stall(MsPerCost * call.Ticket.Cost);
        call.EndsAtMs = _busyUntilMs + LatencyMs;
        _inFlight.Enqueue(call);
        return true;
    }

    internal sealed record Call(string Token, long SentAtMs, AdmissionQueue.Ticket? Ticket)
    {
        public bool IsRejected => Ticket is null;

        public long EndsAtMs { get; set; } = long.MaxValue;

        public long DurationMs => EndsAtMs - SentAtMs;
    }
}
