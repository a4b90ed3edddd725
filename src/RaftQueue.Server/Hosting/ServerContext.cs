using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ObjectPool;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>The state and services that all endpoints of one node share. Thread-safe.</summary>
internal sealed class ServerContext(Node node, ServerOptions options, IClock clock, ILogger logger, OpenConnections connections)
    : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private int _inFlight;
    private long _lastBackupAtMs;
    private volatile bool _isRemoved;
    private volatile bool _isAboutToStop;

    /// <summary>Gets the node, for hosting and administration. Protocol code uses <see cref="Services"/> instead.</summary>
    public Node Node => node;

    public ServerOptions Options => options;

    public RequestLimits Limits => options.Limits;

    public int Shards => node.Shards.Count;

    public IClock Clock => clock;

    public ILogger Logger => logger;

    public OpenConnections Connections => connections;

    /// <summary>Gets the AdminToken and its predecessor. Empty if none is configured.</summary>
    public AcceptedToken[] Tokens { get; } = AcceptedToken.From(options, clock);

    /// <summary>Gets whether clients need a token. A missing AdminToken must not open a cluster that has access tokens.</summary>
    public bool RequiresToken => Tokens.Length > 0 || Services.Access.HasTokens;

    public AuthenticationLog AuthenticationLog { get; } = new(logger, clock);

    public HostNames HostNames { get; } = new(options, node.Status);

    public RequestLimiter Limiter { get; } =
        new((long)options.HttpLimits.MaxBodiesMiB << 20, options.Limits.BodyBytes, rejections: node.Rejections);

    public NodeAdmission Admission { get; } = new(node, clock, logger, options.OwnsThreadPool);

    public LongPolls LongPolls { get; } = new(options.HttpLimits.MaxConnections, node.Rejections);

    public ResponseMemory Responses { get; } = new((long)options.HttpLimits.MaxResponsesMiB << 20, node.Rejections);

    public ObjectPool<RequestScratch> Scratch { get; } = ObjectPool.Create<RequestScratch>();

    public ObjectPool<ReplyWriter> Replies { get; } = ObjectPool.Create<ReplyWriter>();

    public NodeServices Services { get; } = new(node, options.RedactTokens);

    public TokenSessions TokenSessions => new(Services.Access, clock);

    public int InFlight => Volatile.Read(ref _inFlight);

    /// <summary>Gets or sets when this process last finished sending a backup, in Unix milliseconds. 0 if it never has.</summary>
    public long LastBackupAtMs
    {
        get => Volatile.Read(ref _lastBackupAtMs);
        set => Volatile.Write(ref _lastBackupAtMs, value);
    }

    /// <summary>
    /// Gets a token that is cancelled when the node stops. Waiting requests then respond with the results they have so far.
    /// </summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>
    /// Gets whether the node has been removed from the cluster or is about to be. Such a node only completes in-flight requests.
    /// </summary>
    public bool IsRemoved => _isRemoved;

    /// <summary>Gets whether the node is in its <see cref="ServerOptions.ShutdownDelayMs"/>, in which it still serves.</summary>
    public bool IsAboutToStop => _isAboutToStop;

    /// <summary>Gets whether a load balancer should send requests to this node.</summary>
    public bool IsReady => NodeProblem == NodeProblem.None;

    /// <summary>Gets the reason why this node is not ready.</summary>
    public NodeProblem NodeProblem => _isAboutToStop || _stopping.IsCancellationRequested ? NodeProblem.Stopping : node.Problem;

    /// <summary>Returns whether a connection is within the limit and its token's share, and records a refusal if not.</summary>
    public bool MayBeginWork(OpenConnection connection)
    {
        if (!connection.IsOverShare && connections.MayBeginWork(connection))
            return true;
        node.Rejections.Add(Bound.Connections);
        return false;
    }

    /// <summary>Ends overlong waits for admission, and closes the connections of invalid tokens, until the node stops.</summary>
    public async Task SweepAsync()
    {
        CancellationToken stopping = Stopping;
        while (!stopping.IsCancellationRequested)
        {
            Admission.Sweep();
            // A connection is also anonymous until its first request, and if it carries only health checks.
            connections.CloseRevoked(caller => caller == Caller.Anonymous || Services.Access.IsValid(caller));
            await Task.Delay(TimeSpan.FromSeconds(1), stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns the usage of every bound at which this node refuses work.</summary>
    public IReadOnlyList<BoundUsage> Capacity()
    {
        List<BoundUsage> own = [connections.Usage, LongPolls.Usage, Limiter.Usage, Responses.Usage];
        // A node inside an application's tests has no data directory.
        if (Directory.Exists(options.DataDirectory))
        {
            var volume = new DriveInfo(Path.GetFullPath(options.DataDirectory));
            long size = volume.TotalSize;
            // The capacity monitor calls this every second, so the default follows a volume that is resized.
            node.UpdateDerivedMaxState(StateLimit.DefaultMiB(size, options.Shards));
            own.Add(new(Bound.DiskBytes, size - volume.AvailableFreeSpace, size) { IsReached = node.Status().IsDiskFull });
        }

        return node.Capacity(own);
    }

    /// <summary>Makes the node report that it is not ready, and close each HTTP connection after its next response.</summary>
    public void BeginShutdownDelay() => _isAboutToStop = true;

    /// <summary>Marks the node as removed from the cluster, so that new requests are rejected and long polls end.</summary>
    public void BeginRemoval()
    {
        _isRemoved = true;
        BeginStop();
    }

    public void Enter() => Interlocked.Increment(ref _inFlight);

    public void Leave() => Interlocked.Decrement(ref _inFlight);

    /// <summary>Cancels <see cref="Stopping"/>, which ends long polls and event streams. Safe to call more than once.</summary>
    public void BeginStop() => _stopping.Cancel();

    public void Dispose()
    {
        Services.Dispose();
        _stopping.Dispose();
    }
}
