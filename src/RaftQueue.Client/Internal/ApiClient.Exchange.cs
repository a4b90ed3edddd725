using System.Buffers;
using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;

namespace RaftQueue.Client;

internal sealed partial class ApiClient
{
    /// <summary>The maximum time without data while a long response is downloaded.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Makes an attempt within the server's <see cref="RequestSlots"/>. The timeout starts again once the request has a slot,
    /// because a long wait would otherwise leave every request too little time to succeed.
    /// </summary>
    private async Task<ApiResponse> AttemptInSlotAsync(
        ApiRequest request,
        int server,
        TimeSpan timeout,
        NodeWatch? watch,
        CancellationToken cancellationToken
    )
    {
        // Blocking calls are bounded by their threads, and must not wait for calls that need the thread pool.
        if (request.NeedsSlot && !BlockingCalls.IsActive)
        {
            RequestSlots slots = _slots[server];
            if (!await slots.TryAcquireAsync(timeout, watch, cancellationToken).ConfigureAwait(false))
            {
                string reason = $"the request was not sent, because this client's {RequestSlots.Count} connections stayed busy";
                return new ApiResponse(_servers[server]) { Exception = new TimeoutException(reason) };
            }

            try
            {
                // Only the server knows whether the queue is full. If it is, the enqueue is repeated and waits without a slot.
                ApiRequest? immediate =
                    slots.AreScarce && request.PathWithoutWait is { } path ? request with { Path = path, Wait = default } : null;
                ApiResponse response = await AttemptAsync(immediate ?? request, server, timeout, watch, cancellationToken)
                    .ConfigureAwait(false);
                if (immediate is null || response.Problem?.Code != "queue_full")
                    return response;
            }
            finally
            {
                slots.Release(watch?.Replacement);
            }
        }

        return await AttemptAsync(request, server, timeout, watch, cancellationToken).ConfigureAwait(false);
    }

    private async Task<ApiResponse> SendOnceAsync(
        ApiRequest request,
        int index,
        TimeSpan timeout,
        NodeWatch? watch,
        CancellationToken cancellationToken
    )
    {
        Uri server = _servers[index];
        using HttpRequestMessage message = request.ToMessage(server);
        try
        {
            if (BlockingCalls.IsActive && _blocking is not null && request is { IsStream: false, Destination: null })
            {
                using BlockedThreads.Scope blocked = BlockedThreads.Enter(
                    isLongPoll: request.Wait > TimeSpan.Zero && request.IsWorkerRequest
                );
                (int status, ArraySegment<byte> body) = _blocking[index].Send(message, timeout, watch, cancellationToken);
                return WithBody(new ApiResponse(server) { Status = status }, body);
            }

            using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            cancellation.CancelAfter(timeout);
            Task<ApiResponse> sending = SendThroughHandlerAsync(request, message, server, cancellation);
            sending = watch?.WaitAsync(sending, cancellation) ?? sending;

            // A custom handler is always called asynchronously, because most do not override the synchronous method.
            if (BlockingCalls.IsActive)
                BlockingCalls.TryWait(slice => Task.WaitAny([sending], slice) == 0, long.MaxValue, CancellationToken.None);
            return await sending.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The caller may have cancelled because this server is unresponsive, so the next call starts with another one.
            if (request.Wait == TimeSpan.Zero)
                Avoid(index, watch);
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
        CancellationTokenSource timeout
    )
    {
        using IDisposable? untraced = request.IsWorkerRequest && Activity.Current is null ? TracingScope.Suppress() : null;
        HttpResponseMessage reply = await _http
            .SendAsync(message, HttpCompletionOption.ResponseHeadersRead, timeout.Token)
            .ConfigureAwait(false);
        var response = new ApiResponse(server) { Status = (int)reply.StatusCode, ETag = reply.Headers.ETag?.Tag.Trim('"') };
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
    private static async Task<ArraySegment<byte>> ReadBodyAsync(HttpContent content, CancellationToken cancellationToken)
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
}
