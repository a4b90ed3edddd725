using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// Sends a request to each server in turn until it gets a final response. A repeatable request must be safe to retry: it is a
/// read, is naturally idempotent, or carries an Idempotency-Key. Thread-safe.
/// </summary>
internal sealed partial class ApiClient : IDisposable
{
    /// <summary>
    /// How long to wait, after every server has failed once, before calling <c>OnNoResponse</c> to report that the request is
    /// stalled. If no response arrives at all, <c>SilenceNotificationDelay</c> applies instead.
    /// </summary>
    private static readonly TimeSpan FailureNotificationDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SilenceNotificationDelay = TimeSpan.FromSeconds(3);

    private readonly RaftQueueClientOptions _options;
    private readonly Uri[] _servers;
    private readonly HttpClient _http;
    private readonly RenewableHandler? _defaultHandler;

    /// <summary>The transport to each server for <see cref="BlockingCalls"/>, or null if a custom handler must be used.</summary>
    private readonly BlockingTransport[]? _blocking;
    private readonly ReadinessProbes _probes;
    private readonly RequestSlots[] _slots;
    private readonly GrowingTimeout _requestTimeout;
    private int _preferred;
    private long _lastResponseAt = Environment.TickCount64;

    public ApiClient(RaftQueueClientOptions options, GrowingTimeout? requestTimeout = null)
    {
        _options = options;
        _requestTimeout = requestTimeout ?? new GrowingTimeout(TimeSpan.FromSeconds(15), TimeSpan.FromSeconds(60));
        _servers = [.. options.Servers.Select(ToBaseUri)];
        _preferred = Random.Shared.Next(_servers.Length);
        _probes = new ReadinessProbes(_servers.Length, Probe);
        _slots = Array.ConvertAll(_servers, static _ => new RequestSlots());
        var connector = new Connector();
        if (options.HttpMessageHandler is null)
            _defaultHandler = new RenewableHandler(() => CreateDefaultHandler(options.CertificateAuthorities, connector));
        _http = new HttpClient(options.HttpMessageHandler ?? _defaultHandler!, disposeHandler: false)
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };
        if (options.Token is not null)
            _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", options.Token);
        if (options.HttpMessageHandler is null)
            _blocking = Array.ConvertAll(_servers, server => new BlockingTransport(
                server,
                _http.DefaultRequestHeaders,
                options.CertificateAuthorities
            ));
    }

    /// <summary>
    /// The <see cref="Environment.TickCount64"/> at which a node last sent any response, or at which this client was created.
    /// </summary>
    public long LastResponseAt => Volatile.Read(ref _lastResponseAt);

    /// <summary>Gets the base addresses of the nodes, each of which ends with a slash.</summary>
    public IReadOnlyList<Uri> Servers => _servers;

    /// <summary>Gets the HTTP client, which adds the token but neither retries nor times out.</summary>
    public HttpClient Http => _http;

    public void Dispose()
    {
        _http.Dispose();
        _defaultHandler?.Dispose();
        foreach (BlockingTransport transport in _blocking ?? [])
            transport.Dispose();
    }

    /// <summary>Sends the request, retrying until it succeeds. After that, it cannot be sent again.</summary>
    /// <exception cref="RaftQueueException">The server rejected the request, or the retry period elapsed.</exception>
    public Task<ApiResponse> SendAsync(ApiRequest request, CancellationToken cancellationToken) =>
        _options.BeforeRequest?.Invoke() is { IsCompletedSuccessfully: false } pending
            ? SendAfterAsync(pending, request, cancellationToken)
            : SendWithRetriesAsync(request, cancellationToken);

    private async Task<ApiResponse> SendAfterAsync(Task pending, ApiRequest request, CancellationToken cancellationToken)
    {
        await pending.WaitAsync(cancellationToken).ConfigureAwait(false);
        return await SendWithRetriesAsync(request, cancellationToken).ConfigureAwait(false);
    }

    private async Task<ApiResponse> SendWithRetriesAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        TimeSpan retryFor = request.IsWorkerRequest ? _options.MaxWorkerRetryDuration : _options.MaxRetryDuration;
        long waitEndsAt = Environment.TickCount64 + (long)request.Wait.TotalMilliseconds;
        long? deadline = null;
        ApiResponse? ambiguous = null;
        RaftQueueException? error = null;
        bool notified = false;
        using Timer? notificationTimer = _options.OnNoResponse is { } notify
            ? new Timer(
                _ =>
                {
                    notified = true;
                    notify(error);
                },
                null,
                request.Wait + request.ProcessingTime + SilenceNotificationDelay,
                Timeout.InfiniteTimeSpan
            )
            : null;
        int first = Volatile.Read(ref _preferred);
        TimeSpan timeout = default;
        for (int attempt = 0, moves = 0, pacedUntil = 0; ; attempt++)
        {
            int server = (first + attempt) % _servers.Length;
            // Within a round, only a slow but ready server raises the timeout, so that an outage is reported sooner.
            if (server == first || _probes.WasReady((first + attempt - 1) % _servers.Length))
                timeout = TimeoutOf(request, isFirstAttempt: error is null);
            NodeWatch? watch = request.CanMove ? Watch(server, moves) : null;
            ApiResponse response = await AttemptInSlotAsync(request, server, timeout, watch, cancellationToken)
                .ConfigureAwait(false);
            if (response.IsSuccess)
            {
                if (attempt > 0)
                    Volatile.Write(ref _preferred, server);
                request.Body?.Release();
                if (notified)
                    _options.OnRecovered?.Invoke();
                return response;
            }

            if (request.HasIrrevocableOutput)
                throw response.ToIncompleteDownload();
            if (response.IsUnknown && !request.IsRead)
                ambiguous = response;
            error = response.ToException(ambiguous, _servers, request.IsRead);
            if (
                watch?.Replacement is null
                && await DiagnoseAsync(request, response, error, cancellationToken).ConfigureAwait(false)
            )
                continue;
            if (response.IsFinal || (ambiguous is null ? request.FailFast : !request.IsRepeatable))
                throw error;

            // The period starts with the first failure, so that a long poll or a silent server does not use it up.
            deadline ??= Math.Max(Environment.TickCount64, waitEndsAt) + (long)retryFor.TotalMilliseconds;
            if (watch?.Replacement is { } replacement)
            {
                // A new round starts with the server that is known to be ready.
                (first, attempt, moves, pacedUntil) = (replacement, -1, moves + 1, 0);
                continue;
            }

            TimeSpan pause = RetryDelay(response, attempt, ref pacedUntil);
            if (attempt >= _servers.Length - 1 && Environment.TickCount64 + pause.TotalMilliseconds >= deadline)
                throw error;
            if (attempt == _servers.Length - 1)
                notificationTimer?.Change(FailureNotificationDelay, Timeout.InfiniteTimeSpan);
            if (pause > TimeSpan.Zero)
                await BlockingCalls.DelayAsync(pause, cancellationToken).ConfigureAwait(false);
        }
    }

    public async Task<T> SendAsync<T>(ApiRequest request, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class => (await SendAsync(request, cancellationToken).ConfigureAwait(false)).Consume(type);

    /// <summary>Awaits a read from a response's stream, and cancels it if the stream should move to another server.</summary>
    public async Task<T> WatchReadAsync<T>(ApiResponse response, Task<T> read, CancellationTokenSource cancellation)
    {
        int server = Array.IndexOf(_servers, response.Server);
        NodeWatch? watch = Watch(server, moves: 0);
        try
        {
            return await (watch?.WaitAsync(read, cancellation) ?? read).ConfigureAwait(false);
        }
        finally
        {
            if (watch?.Replacement is not null)
                Avoid(server, watch);
        }
    }

    /// <summary>Returns whether the request's diagnosis needs another attempt.</summary>
    private async Task<bool> DiagnoseAsync(
        ApiRequest request,
        ApiResponse response,
        RaftQueueException error,
        CancellationToken cancellationToken
    )
    {
        if (
            request.Diagnosis is null
            || await request.Diagnosis.RecordAsync(response, error, ProbeAsync).ConfigureAwait(false) is not { } pause
        )
            return false;
        await BlockingCalls.DelayAsync(pause, cancellationToken).ConfigureAwait(false);
        return true;

        Task<ApiResponse> ProbeAsync(RequestBody body)
        {
            var probe = new ApiRequest(request.Method, request.Path) { Body = body };
            int server = Array.IndexOf(_servers, response.Server);
            return AttemptAsync(probe, server, TimeoutOf(probe, isFirstAttempt: true), watch: null, cancellationToken);
        }
    }

    private TimeSpan TimeoutOf(ApiRequest request, bool isFirstAttempt) =>
        _options.RequestTimeout ?? (isFirstAttempt && request.IsNewPoll ? _requestTimeout.Initial : _requestTimeout.Current);

    private NodeWatch? Watch(int server, int moves) => _servers.Length > 1 ? new NodeWatch(_probes, server, moves) : null;

    /// <summary>Makes later calls start with another server.</summary>
    private void Avoid(int server, NodeWatch? watch) =>
        Interlocked.CompareExchange(ref _preferred, watch?.Replacement ?? (server + 1) % _servers.Length, server);

    private int Probe(int server)
    {
        var request = new ApiRequest(HttpMethod.Get, "healthz/ready");
        return BlockingCalls
            .Run(() => SendOnceAsync(request, server, ReadinessProbes.Timeout, watch: null, CancellationToken.None))
            .Status;
    }

    /// <summary>Sends the request to one server, and records what later calls can learn from the result.</summary>
    private async Task<ApiResponse> AttemptAsync(
        ApiRequest request,
        int server,
        TimeSpan timeout,
        NodeWatch? watch,
        CancellationToken cancellationToken
    )
    {
        long startedAt = Environment.TickCount64;
        TimeSpan expected = request.Wait + request.ProcessingTime;
        ApiResponse response = await SendOnceAsync(request, server, timeout + expected, watch, cancellationToken)
            .ConfigureAwait(false);
        if (response.IsSuccess || (response.Exception is OperationCanceledException && watch?.Replacement is null))
            _requestTimeout.Record(TimeSpan.FromMilliseconds(Environment.TickCount64 - startedAt) - expected);
        if (response.IsSuccess || response.Problem?.Code is not null)
            Volatile.Write(ref _lastResponseAt, Environment.TickCount64);

        // Behind a load balancer, the idle connections may lead to the same frozen node.
        if (response.Exception is OperationCanceledException)
            _defaultHandler?.Renew();
        if (!response.IsFinal)
            Avoid(server, watch);
        return response;
    }

    private TimeSpan RetryDelay(ApiResponse response, int attempt, ref int pacedUntil)
    {
        // Once all servers were tried, the delay of no_leader replaces the backoff for a round, so a new leader is found soon.
        if (attempt >= _servers.Length - 1 && response is { Problem.Code: "no_leader", RetryAfter: { Ticks: > 0 } interval })
        {
            pacedUntil = attempt + _servers.Length;
            return interval;
        }

        int round = attempt < pacedUntil ? 0 : attempt / _servers.Length;
        bool lastOfRound = attempt % _servers.Length == _servers.Length - 1;
        if (response.Status == 0 && !response.IsUnknown && !lastOfRound)
            return TimeSpan.Zero;
        double maxDelayMs = Math.Min(
            _options.MaxRetryDelay.TotalMilliseconds,
            _options.RetryDelay.TotalMilliseconds * Math.Pow(2, Math.Min(round, 16))
        );
        TimeSpan pause = TimeSpan.FromMilliseconds(maxDelayMs * (0.5 + Random.Shared.NextDouble() / 2));

        // The first server may be the only one that is overloaded.
        bool mustWait = response.Problem?.Code == "overloaded" && (attempt > 0 || lastOfRound);
        return mustWait && response.RetryAfter is { } requested && requested > pause ? requested : pause;
    }

    /// <summary>
    /// Creates the default handler. It does not follow redirects, so that requests are only sent to the configured servers.
    /// </summary>
    public static SocketsHttpHandler CreateDefaultHandler(X509Certificate2Collection? authorities, Connector? connector = null) =>
        new()
        {
            ConnectCallback = (connector ?? new Connector()).ConnectAsync,
            PooledConnectionLifetime = TimeSpan.FromMinutes(2),
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
            SslOptions = { CertificateChainPolicy = Trust.Only(authorities) },
        };

    private static Uri ToBaseUri(Uri server)
    {
        if (!server.IsAbsoluteUri || server.Scheme is not ("http" or "https"))
            throw new ArgumentException($"{server} is not an HTTP or HTTPS address.");
        return server.AbsoluteUri.EndsWith('/') ? server : new Uri(server.AbsoluteUri + "/");
    }
}
