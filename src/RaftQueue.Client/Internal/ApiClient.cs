using System.Buffers;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// Sends a request to each server in turn until it gets a final response. Every request must be safe to retry: it is a read, is
/// naturally idempotent, or carries an Idempotency-Key. Thread-safe.
/// </summary>
internal sealed class ApiClient : IDisposable
{
    /// <summary>
    /// How long to wait before notifying the caller after all servers have failed once, and (below) while a server is silent.
    /// </summary>
    private static readonly TimeSpan TellFailureAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TellSilenceAfter = TimeSpan.FromSeconds(3);

    /// <summary>The maximum time without data while a long response is downloaded.</summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(60);

    private readonly RaftQueueClientOptions _options;
    private readonly Uri[] _servers;
    private readonly HttpClient _http;
    private int _preferred;
    private long _answeredAt = Environment.TickCount64;

    public ApiClient(RaftQueueClientOptions options)
    {
        if (options.Servers.Count == 0) throw new ArgumentException("At least one server is required.", nameof(options));
        _options = options;
        _servers = [.. options.Servers.Select(AsBase)];
        _preferred = Random.Shared.Next(_servers.Length);
        _http = new HttpClient(options.Handler ?? OwnHandler(options.CertificateAuthorities), disposeHandler: options.Handler is null) { Timeout = Timeout.InfiniteTimeSpan };
        if (options.Token is not null) _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", options.Token);
    }

    /// <summary>
    /// The <see cref="Environment.TickCount64"/> at which a node last sent any response, or at which this client was created.
    /// </summary>
    public long AnsweredAt => Volatile.Read(ref _answeredAt);

    public void Dispose() => _http.Dispose();

    /// <summary>Sends the request, retrying until it succeeds.</summary>
    /// <exception cref="RaftQueueException">The server rejected the request, or the retry period elapsed.</exception>
    public async Task<ApiResponse> SendAsync(ApiRequest request, CancellationToken cancel)
    {
        TimeSpan retryFor = request.IsWorkers ? _options.WorkerRetryFor : _options.RetryFor;
        long deadline = Environment.TickCount64 + (long)(retryFor + request.Wait).TotalMilliseconds;
        ApiResponse? open = null;
        RaftQueueException? error = null;
        bool isTold = false;
        using Timer? notice = _options.OnNoAnswer is { } tell
            ? new Timer(_ => { isTold = true; tell(error); }, null, request.Wait + request.Work + TellSilenceAfter, Timeout.InfiniteTimeSpan)
            : null;
        int first = Volatile.Read(ref _preferred);
        for (int attempt = 0; ; attempt++)
        {
            int server = (first + attempt) % _servers.Length;
            ApiResponse response = await SendOnceAsync(request, server, cancel).ConfigureAwait(false);
            if (response.IsSuccess || response.Problem?.Code is not null) Volatile.Write(ref _answeredAt, Environment.TickCount64);
            if (response.IsSuccess)
            {
                Volatile.Write(ref _preferred, server);
                if (isTold) _options.OnAnswerAtLast?.Invoke();
                return response;
            }

            if (response.IsUnknown && !request.IsRead) open = response;
            error = response.Error(open, _servers, request.IsRead);
            if (response.IsFinal || (request.EndsWhenRefused && open is null)) throw error;
            TimeSpan pause = Pause(response, attempt);
            // Never give up after trying only one unresponsive server.
            bool mayEnd = response.Status != 0 || attempt > 0 || _servers.Length == 1;
            if (mayEnd && Environment.TickCount64 + pause.TotalMilliseconds >= deadline) throw error;
            if (attempt == _servers.Length - 1) notice?.Change(TellFailureAfter, Timeout.InfiniteTimeSpan);
            if (pause > TimeSpan.Zero) await Task.Delay(pause, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Sends the request with retries and deserializes the response.</summary>
    public async Task<T> SendAsync<T>(ApiRequest request, JsonTypeInfo<T> type, CancellationToken cancel)
        where T : class => (await SendAsync(request, cancel).ConfigureAwait(false)).Consume(type);

    private async Task<ApiResponse> SendOnceAsync(ApiRequest request, int index, CancellationToken cancel)
    {
        Uri server = _servers[index];
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(_options.RequestTimeout + request.Wait + request.Work);
        using HttpRequestMessage message = request.ToMessage(server);
        try
        {
            HttpResponseMessage reply = await _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, timeout.Token).ConfigureAwait(false);
            var response = new ApiResponse(server) { Status = (int)reply.StatusCode };
            if (request.IsStream && response.IsSuccess) return response with { Stream = await reply.Content.ReadAsStreamAsync(timeout.Token).ConfigureAwait(false) };
            using HttpResponseMessage whole = reply;
            if (request.Into is { } stream && response.IsSuccess)
            {
                await CopyAsync(whole, stream, timeout).ConfigureAwait(false);
                return response;
            }

            ArraySegment<byte> body = await ReadBodyAsync(whole.Content, timeout.Token).ConfigureAwait(false);
            return response with { Body = body, Problem = response.IsSuccess ? null : ReadProblem(body) };
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            // The caller may have cancelled because this server is unresponsive, so the next call starts with another one.
            if (request.Wait == TimeSpan.Zero) Volatile.Write(ref _preferred, (index + 1) % _servers.Length);
            throw;
        }
        catch (Exception exception) when (exception is OperationCanceledException or HttpRequestException or IOException)
        {
            bool wasConnected = exception switch
            {
                OperationCanceledException => request.WasSent || request.Body is null,
                HttpRequestException http => http.HttpRequestError is not (HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                    or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError),
                _ => true,
            };
            return new ApiResponse(server) { Exception = exception, WasConnected = wasConnected };
        }
    }

    private static async Task<ArraySegment<byte>> ReadBodyAsync(HttpContent content, CancellationToken cancel)
    {
        byte[]? whole = content.Headers.ContentLength is null or > int.MaxValue ? await content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false) : null;
        int length = whole?.Length ?? (int)content.Headers.ContentLength!;
        var body = new ArraySegment<byte>(ArrayPool<byte>.Shared.Rent(length), 0, length);
        using Stream stream = whole is null ? await content.ReadAsStreamAsync(cancel).ConfigureAwait(false) : new MemoryStream(whole);
        await stream.ReadExactlyAsync(body, cancel).ConfigureAwait(false);
        return body;
    }

    /// <summary>Copies the body without an overall time limit. The copy only times out if the server stops sending.</summary>
    private static async Task CopyAsync(HttpResponseMessage response, Stream into, CancellationTokenSource timeout)
    {
        into.SetLength(0);
        using Stream body = await response.Content.ReadAsStreamAsync(timeout.Token).ConfigureAwait(false);
        byte[] buffer = new byte[64 * 1024];
        while (true)
        {
            timeout.CancelAfter(LongestSilence);
            int count = await body.ReadAsync(buffer, timeout.Token).ConfigureAwait(false);
            if (count == 0) return;
            await into.WriteAsync(buffer.AsMemory(0, count), CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns null if the error did not come from a node (but from a proxy, for example). It is then treated as an error without
    /// a code.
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

    private TimeSpan Pause(ApiResponse response, int attempt)
    {
        int round = attempt / _servers.Length;
        bool lastOfRound = attempt % _servers.Length == _servers.Length - 1;
        if (response.Status == 0 && !response.IsUnknown && !lastOfRound) return TimeSpan.Zero;
        double most = Math.Min(_options.RetryMax.TotalMilliseconds, _options.RetryBase.TotalMilliseconds * Math.Pow(2, Math.Min(round, 16)));
        TimeSpan pause = TimeSpan.FromMilliseconds(most * (0.5 + Random.Shared.NextDouble() / 2));
        return response.Problem?.Code == "overloaded" && response.RetryAfter is { } asked && asked > pause ? asked : pause;
    }

    /// <summary>
    /// Creates the default handler. It does not follow redirects, so that requests are only sent to the configured servers.
    /// </summary>
    public static SocketsHttpHandler OwnHandler(X509Certificate2Collection? authorities) => new()
    {
        ConnectTimeout = TimeSpan.FromSeconds(2),
        PooledConnectionLifetime = TimeSpan.FromMinutes(2),
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        SslOptions = { CertificateChainPolicy = Trust.Only(authorities) },
    };

    private static Uri AsBase(Uri server)
    {
        if (!server.IsAbsoluteUri || server.Scheme is not ("http" or "https")) throw new ArgumentException($"{server} is not an HTTP or HTTPS address.");
        return server.AbsoluteUri.EndsWith('/') ? server : new Uri(server.AbsoluteUri + "/");
    }
}
