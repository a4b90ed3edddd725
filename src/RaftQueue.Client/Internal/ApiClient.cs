using System.Buffers;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// Sends a request to each server in turn until it gets a final response. A repeatable request must be safe to retry: it is a
/// read, is naturally idempotent, or carries an Idempotency-Key. Thread-safe.
/// </summary>
internal sealed class ApiClient : IDisposable
{
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long to wait, after every server has failed once, before calling <c>OnNoResponse</c> to report that the request is
    /// stalled. If no response arrives at all, <c>SilenceNotificationDelay</c> applies instead.
    /// </summary>
    private static readonly TimeSpan FailureNotificationDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SilenceNotificationDelay = TimeSpan.FromSeconds(3);

    /// <summary>The maximum time without data while a long response is downloaded.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(60);

    private readonly RaftQueueClientOptions _options;
    private readonly Uri[] _servers;
    private readonly HttpClient _http;

    /// <summary>The transport to each server for <see cref="BlockingCalls"/>, or null if a custom handler must be used.</summary>
    private readonly BlockingTransport[]? _blocking;
    private int _preferred;
    private long _lastResponseAt = Environment.TickCount64;

    public ApiClient(RaftQueueClientOptions options)
    {
        if (options.Servers.Count == 0)
            throw new ArgumentException("At least one server is required.", nameof(options));
        _options = options;
        _servers = [.. options.Servers.Select(ToBaseUri)];
        _preferred = Random.Shared.Next(_servers.Length);
        _http = new HttpClient(
            options.Handler ?? CreateDefaultHandler(options.CertificateAuthorities),
            disposeHandler: options.Handler is null
        )
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };
        if (options.Token is not null)
            _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", options.Token);
        if (options.Handler is null)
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

    public void Dispose()
    {
        _http.Dispose();
        foreach (BlockingTransport transport in _blocking ?? [])
            transport.Dispose();
    }

    /// <summary>Completes when <see cref="BlockingCalls"/> no longer need the thread pool.</summary>
    public Task PrepareBlockingCallsAsync() => _blocking is null ? Task.CompletedTask : ResponseReader.PrepareAsync();

    /// <summary>Sends the request, retrying until it succeeds. After that, it cannot be sent again.</summary>
    /// <exception cref="RaftQueueException">The server rejected the request, or the retry period elapsed.</exception>
    public async Task<ApiResponse> SendAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        TimeSpan retryFor = request.IsWorkerRequest ? _options.WorkerRetryFor : _options.RetryFor;
        long deadline = Environment.TickCount64 + (long)(retryFor + request.Wait).TotalMilliseconds;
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
        for (int attempt = 0; ; attempt++)
        {
            int server = (first + attempt) % _servers.Length;
            ApiResponse response = await SendOnceAsync(request, server, cancellationToken).ConfigureAwait(false);
            if (response.IsSuccess || response.Problem?.Code is not null)
                Volatile.Write(ref _lastResponseAt, Environment.TickCount64);
            if (response.IsSuccess)
            {
                Volatile.Write(ref _preferred, server);
                request.Body?.Release();
                if (notified)
                    _options.OnRecovered?.Invoke();
                return response;
            }

            if (request.HasIrrevocableOutput)
                throw new IOException(
                    $"The download from {response.Server} is incomplete: {response.Failure}",
                    response.Exception
                );
            if (response.IsUnknown && !request.IsRead)
                ambiguous = response;
            error = response.ToException(ambiguous, _servers, request.IsRead);
            if (response.IsFinal || (ambiguous is null ? request.FailFast : !request.IsRepeatable))
                throw error;
            TimeSpan pause = RetryDelay(response, attempt);
            // Never give up after trying only one unresponsive server.
            bool mayGiveUp = response.Status != 0 || attempt > 0 || _servers.Length == 1;
            if (mayGiveUp && Environment.TickCount64 + pause.TotalMilliseconds >= deadline)
                throw error;
            if (attempt == _servers.Length - 1)
                notificationTimer?.Change(FailureNotificationDelay, Timeout.InfiniteTimeSpan);
            if (pause > TimeSpan.Zero)
                await BlockingCalls.DelayAsync(pause, cancellationToken).ConfigureAwait(false);
        }
    }

    public async Task<T> SendAsync<T>(ApiRequest request, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class => (await SendAsync(request, cancellationToken).ConfigureAwait(false)).Consume(type);

    private async Task<ApiResponse> SendOnceAsync(ApiRequest request, int index, CancellationToken cancellationToken)
    {
        Uri server = _servers[index];
        TimeSpan timeout = _options.RequestTimeout + request.Wait + request.ProcessingTime;
        using HttpRequestMessage message = request.ToMessage(server);
        try
        {
            if (BlockingCalls.IsActive && _blocking is not null && request is { IsStream: false, Destination: null })
            {
                (int status, ArraySegment<byte> body) = _blocking[index].Send(message, timeout, cancellationToken);
                return WithBody(new ApiResponse(server) { Status = status }, body);
            }

            Task<ApiResponse> sending = SendThroughHandlerAsync(request, message, server, timeout, cancellationToken);

            // A custom handler is always called asynchronously, because most do not override the synchronous method.
            if (BlockingCalls.IsActive)
                BlockingCalls.TryWait(slice => Task.WaitAny([sending], slice) == 0, long.MaxValue, CancellationToken.None);
            return await sending.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The caller may have cancelled because this server is unresponsive, so the next call starts with another one.
            if (request.Wait == TimeSpan.Zero)
                Volatile.Write(ref _preferred, (index + 1) % _servers.Length);
            throw;
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or HttpRequestException or IOException or SocketException)
        {
            bool wasConnected = exception switch
            {
                // HttpClient does not wrap the SocketException of a connection that is reset right after it was accepted.
                SocketException => request.WasSent,
                OperationCanceledException => request.WasSent || request.Body is null,
                HttpRequestException http => http.HttpRequestError
                    is not (
                        HttpRequestError.ConnectionError
                        or HttpRequestError.NameResolutionError
                        or HttpRequestError.SecureConnectionError
                        or HttpRequestError.ProxyTunnelError
                    ),
                _ => true,
            };
            return new ApiResponse(server) { Exception = exception, WasConnected = wasConnected };
        }
    }

    private async Task<ApiResponse> SendThroughHandlerAsync(
        ApiRequest request,
        HttpRequestMessage message,
        Uri server,
        TimeSpan duration,
        CancellationToken cancellationToken
    )
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(duration);
        HttpResponseMessage reply = await _http
            .SendAsync(message, HttpCompletionOption.ResponseHeadersRead, timeout.Token)
            .ConfigureAwait(false);
        var response = new ApiResponse(server) { Status = (int)reply.StatusCode };
        if (request.IsStream && response.IsSuccess)
            return response with { Stream = await reply.Content.ReadAsStreamAsync(timeout.Token).ConfigureAwait(false) };
        using HttpResponseMessage whole = reply;
        if (request.Destination is not null && response.IsSuccess)
        {
            await CopyAsync(whole, request, timeout).ConfigureAwait(false);
            return response;
        }

        return WithBody(response, await ReadBodyAsync(whole.Content, timeout.Token).ConfigureAwait(false));
    }

    private static ApiResponse WithBody(ApiResponse response, ArraySegment<byte> body) =>
        response with
        {
            Body = body,
            Problem = response.IsSuccess ? null : ReadProblem(body),
        };

    /// <summary>Reads a body into an array that is rented from <see cref="ArrayPool{T}.Shared"/>.</summary>
    public static async Task<ArraySegment<byte>> ReadBodyAsync(HttpContent content, CancellationToken cancellationToken)
    {
        byte[]? whole = content.Headers.ContentLength is null or > int.MaxValue
            ? await content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false)
            : null;
        int length = whole?.Length ?? (int)content.Headers.ContentLength!;
        var body = new ArraySegment<byte>(ArrayPool<byte>.Shared.Rent(length), 0, length);
        using Stream stream = whole is null
            ? await content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false)
            : new MemoryStream(whole);
        await stream.ReadExactlyAsync(body, cancellationToken).ConfigureAwait(false);
        return body;
    }

    /// <summary>Copies the body without an overall time limit. The copy only times out if the server stops sending.</summary>
    private static async Task CopyAsync(HttpResponseMessage response, ApiRequest request, CancellationTokenSource timeout)
    {
        Stream into = request.Destination!;
        if (into.CanSeek)
            into.SetLength(0);
        using Stream body = await response.Content.ReadAsStreamAsync(timeout.Token).ConfigureAwait(false);
        byte[] buffer = new byte[64 * 1024];
        while (true)
        {
            timeout.CancelAfter(IdleTimeout);
            int count = await body.ReadAsync(buffer, timeout.Token).ConfigureAwait(false);
            if (count == 0)
                return;
            timeout.CancelAfter(Timeout.InfiniteTimeSpan); // a slow destination is not a silent server
            request.HasIrrevocableOutput = !into.CanSeek;
            await into.WriteAsync(buffer.AsMemory(0, count), CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Parses the problem details of an error response. Returns null if the body is not valid JSON, for example because a proxy
    /// generated it. The response is then treated as an error without a code.
    /// </summary>
    private static Problem? ReadProblem(ReadOnlySpan<byte> body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, ClientJson.Default.Problem);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private TimeSpan RetryDelay(ApiResponse response, int attempt)
    {
        int round = attempt / _servers.Length;
        bool lastOfRound = attempt % _servers.Length == _servers.Length - 1;
        if (response.Status == 0 && !response.IsUnknown && !lastOfRound)
            return TimeSpan.Zero;
        double maxDelayMs = Math.Min(
            _options.RetryMax.TotalMilliseconds,
            _options.RetryBase.TotalMilliseconds * Math.Pow(2, Math.Min(round, 16))
        );
        TimeSpan pause = TimeSpan.FromMilliseconds(maxDelayMs * (0.5 + Random.Shared.NextDouble() / 2));
        return response.Problem?.Code == "overloaded" && response.RetryAfter is { } requested && requested > pause
            ? requested
            : pause;
    }

    /// <summary>
    /// Creates the default handler. It does not follow redirects, so that requests are only sent to the configured servers.
    /// </summary>
    public static SocketsHttpHandler CreateDefaultHandler(X509Certificate2Collection? authorities) =>
        new()
        {
            ConnectTimeout = ConnectTimeout,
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
