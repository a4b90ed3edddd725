using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using System.Threading.Tasks.Sources;

namespace RaftQueue.Client;

/// <summary>Reads an HTTP response from a stream on the calling thread. Thread-safe.</summary>
/// <remarks>
/// The only response parser in .NET is inside <see cref="SocketsHttpHandler"/>, which needs the thread pool to open a connection
/// but not to reuse one. The process therefore keeps a handler with in-memory connections that were opened in advance. To read a
/// response, the handler sends a placeholder request, and its connection replies with the bytes of the stream. A connection is
/// borrowed only after the response has begun to arrive, so an unreachable or silent server neither occupies nor breaks it.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The handler owns no sockets, and a replaced one may still be in use.")]
internal sealed class ResponseReader
{
    /// <summary>The number of connections that are opened in advance. Further concurrent readers wait for their turn.</summary>
    private const int Connections = 16;

    private const int HeadBytes = 4096;

    private static readonly Uri Placeholder = new("http://response.invalid/");

    [ThreadStatic]
    private static Exchange? s_exchange;

    private static volatile ResponseReader s_current = new();

    private readonly TaskCompletionSource _allOpening = new();
    private readonly HttpMessageInvoker _handler;
    private readonly Task _opened;
    private int _opening;
    private int _isReplaced;

    private ResponseReader()
    {
        _handler = new HttpMessageInvoker(
            new SocketsHttpHandler
            {
                ConnectCallback = (_, _) => OpenAsync(),
                PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
                MaxResponseDrainSize = 0,
                AllowAutoRedirect = false,
                UseCookies = false,
                UseProxy = false,
                ActivityHeadersPropagator = null,
                MeterFactory = UnpublishedMeters.Instance,
            }
        );
        _opened = Task.WhenAll(Enumerable.Range(0, Connections).Select(_ => SendFirstRequestAsync()));
    }

    /// <summary>Opens the connections, once per process. This is the only step that needs the thread pool.</summary>
    public static Task PrepareAsync() => s_current._opened;

    /// <summary>Returns the status and the body, which is in a pooled array.</summary>
    /// <param name="source">A connection to which a request has been written.</param>
    /// <param name="isReusable">Whether <paramref name="source"/> can carry another request.</param>
    public static (int Status, ArraySegment<byte> Body) Read(Stream source, out bool isReusable)
    {
        byte[] head = ArrayPool<byte>.Shared.Rent(HeadBytes);
        try
        {
            int count = source.Read(head);
            if (count == 0)
                throw new HttpIOException(HttpRequestError.ResponseEnded, "The response ended prematurely.");
            bool closes = HideConnectionHeaders(head.AsSpan(0, count));
            var exchange = new Exchange(head.AsMemory(0, count), source);
            s_exchange = exchange;
            using var request = new HttpRequestMessage(HttpMethod.Get, Placeholder);
            using HttpResponseMessage response = s_current._handler.Send(request, CancellationToken.None);
            ArraySegment<byte> body = ApiClient.ReadBodyAsync(response.Content, CancellationToken.None).GetAwaiter().GetResult();
            isReusable = !closes && response.Version == HttpVersion.Version11;
            return ((int)response.StatusCode, body);
        }
        finally
        {
            s_exchange = null;
            ArrayPool<byte>.Shared.Return(head);
        }
    }

    /// <summary>
    /// Renames the headers that would make the handler close its in-memory connection, because they concern only the real one.
    /// Returns whether the server closes the real connection.
    /// </summary>
    private static bool HideConnectionHeaders(Span<byte> start)
    {
        string text = Encoding.Latin1.GetString(start.IndexOf("\r\n\r\n"u8) is >= 0 and int end ? start[..end] : start);
        foreach (string name in (ReadOnlySpan<string>)["\nConnection:", "\nKeep-Alive:"])
        {
            if (text.IndexOf(name, StringComparison.OrdinalIgnoreCase) is >= 0 and int index)
                start[index + 1] = (byte)'X';
        }

        return text.Contains("\nConnection: close", StringComparison.OrdinalIgnoreCase);
    }

    private async Task SendFirstRequestAsync()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Placeholder);
        (await _handler.SendAsync(request, CancellationToken.None).ConfigureAwait(false)).Dispose();
    }

    /// <summary>No connection opens before all have been requested, or the first requests would share it.</summary>
    private async ValueTask<Stream> OpenAsync()
    {
        if (Interlocked.Increment(ref _opening) == Connections)
            _allOpening.SetResult();
        await _allOpening.Task.ConfigureAwait(false);
        return new MemoryConnection(this);
    }

    /// <summary>
    /// A truncated, malformed or unframed response closes a connection. The remaining connections serve until the thread pool has
    /// opened those of a new reader.
    /// </summary>
    private async Task ReplaceAsync()
    {
        if (Interlocked.Exchange(ref _isReplaced, 1) != 0)
            return;
        var next = new ResponseReader();
        await next._opened.ConfigureAwait(false);
        s_current = next;
    }

    /// <summary>The current thread's response: the bytes that have arrived, and the source of the rest.</summary>
    private sealed class Exchange(ReadOnlyMemory<byte> arrived, Stream rest)
    {
        private ReadOnlyMemory<byte> _arrived = arrived;

        public MemoryConnection? Connection { get; set; }

        public int Read(Span<byte> buffer)
        {
            if (_arrived.IsEmpty)
                return buffer.IsEmpty ? 0 : rest.Read(buffer);
            int count = Math.Min(buffer.Length, _arrived.Length);
            _arrived.Span[..count].CopyTo(buffer);
            _arrived = _arrived[count..];
            return count;
        }
    }

    /// <summary>
    /// Discards requests and supplies responses. The handler starts a read on an idle connection to detect whether it was closed.
    /// That read stays pending until the next request is written, and then completes on the writing thread.
    /// </summary>
    private sealed class MemoryConnection(ResponseReader owner) : SequentialStream, IValueTaskSource<int>
    {
        private ManualResetValueTaskSourceCore<int> _pendingRead;
        private Memory<byte>? _pendingBuffer;
        private bool _owesFirstResponse;

        private static ReadOnlySpan<byte> FirstResponse => "HTTP/1.1 204 No Content\r\n\r\n"u8;

        public override int Read(Span<byte> buffer)
        {
            if (!_owesFirstResponse)
                return s_exchange!.Read(buffer);
            _owesFirstResponse = !FirstResponse.TryCopyTo(buffer);
            return _owesFirstResponse ? 0 : FirstResponse.Length;
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_owesFirstResponse || s_exchange?.Connection == this)
                return new(Read(buffer.Span));
            _pendingRead.Reset();
            _pendingBuffer = buffer;
            return new(this, _pendingRead.Version);
        }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            s_exchange!.Connection = this;
            CompletePendingRead();
        }

        /// <summary>Only the requests that open the connections are asynchronous.</summary>
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _owesFirstResponse = true;
            CompletePendingRead();
            return ValueTask.CompletedTask;
        }

        int IValueTaskSource<int>.GetResult(short token) => _pendingRead.GetResult(token);

        ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _pendingRead.GetStatus(token);

        void IValueTaskSource<int>.OnCompleted(
            Action<object?> continuation,
            object? state,
            short token,
            ValueTaskSourceOnCompletedFlags flags
        ) => _pendingRead.OnCompleted(continuation, state, token, flags);

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                _ = owner.ReplaceAsync();
            base.Dispose(disposing);
        }

        private void CompletePendingRead()
        {
            if (_pendingBuffer is not { } buffer)
                return;
            _pendingBuffer = null;
            _pendingRead.SetResult(Read(buffer.Span));
        }
    }

    /// <summary>Keeps the placeholder requests out of the application's <c>System.Net.Http</c> metrics.</summary>
    private sealed class UnpublishedMeters : IMeterFactory
    {
        private readonly Meter _meter = new("ResponseReader");

        /// <summary>A disposed meter publishes no instruments.</summary>
        private UnpublishedMeters() => _meter.Dispose();

        public static UnpublishedMeters Instance { get; } = new();

        public Meter Create(MeterOptions options) => _meter;

        public void Dispose() => _meter.Dispose();
    }
}
