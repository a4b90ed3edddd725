namespace RaftQueue.Client;

/// <summary>Wraps a <see cref="SocketsHttpHandler"/>, which has no method to close idle connections. Thread-safe.</summary>
internal sealed class RenewableHandler(Func<SocketsHttpHandler> create) : HttpMessageHandler
{
    private HttpMessageInvoker _current = new(create());

    /// <summary>Makes later requests use new connections. Requests in flight continue.</summary>
    public void Renew() => Interlocked.Exchange(ref _current, new HttpMessageInvoker(create())).Dispose();

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpMessageInvoker invoker = Volatile.Read(ref _current);
        try
        {
            return await invoker.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectDisposedException) when (invoker != Volatile.Read(ref _current))
        {
            // The handler was replaced just before it could accept the request.
            return await SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _current.Dispose();
        base.Dispose(disposing);
    }
}
