using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// An HTTP request to the cluster. The client may send it to several servers, so it must be safe to retry unless
/// <see cref="IsRepeatable"/> is false.
/// </summary>
internal sealed record ApiRequest(HttpMethod Method, string Path)
{
    public RequestBody? Body { get; init; }

    /// <summary>HttpClient fails on other characters only while it sends, which would be taken for an unknown outcome.</summary>
    public string? IdempotencyKey
    {
        get;
        init =>
            field = value.AsSpan().ContainsAnyExceptInRange(' ', '~')
                ? throw new RaftQueueException("invalid_request", "An idempotency key must have only printable ASCII characters.")
                {
                    Status = 400,
                }
                : value;
    }

    /// <summary>The job version that the request is conditional on, or null for any version.</summary>
    public long? IfVersion { get; init; }

    public ScheduleCondition? Condition { get; init; }

    /// <summary>Whether the request only asks what it would do.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>Whether the response is an endless stream.</summary>
    public bool IsStream { get; init; }

    /// <summary>The event after which the stream resumes, or null to start with the next event.</summary>
    public string? LastEventId { get; init; }

    /// <summary>How long the request asks the server to wait before responding.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>For an enqueue that may wait for capacity, the path with which a full queue rejects it at once.</summary>
    public string? PathWithoutWait { get; init; }

    /// <summary>
    /// Whether to stop retrying once the request is certain to have had no effect, because the caller has a fallback.
    /// </summary>
    public bool FailFast { get; init; }

    /// <summary>If set, a request that fails because of its content ends with the code <c>undeliverable</c>.</summary>
    public Diagnosis? Diagnosis { get; init; }

    /// <summary>Whether the request may be sent again after an attempt that may have taken effect.</summary>
    public bool IsRepeatable { get; init; } = true;

    /// <summary>Whether this is a worker's request, which is retried for longer than an interactive one.</summary>
    public bool IsWorkerRequest { get; init; }

    /// <summary>
    /// Whether this is a lease request with a new key. Its first attempt never has a grown timeout, so that a repetition can
    /// recover a lost grant before the lease expires.
    /// </summary>
    public bool IsNewPoll { get; init; }

    /// <summary>
    /// The extra time that the server may need to process this request, such as a backup. It is added to the timeout of each
    /// attempt.
    /// </summary>
    public TimeSpan ProcessingTime { get; init; }

    /// <summary>
    /// If set, the body of a successful response is copied to this stream. Each retry starts over, which needs a seekable stream
    /// once anything has been written.
    /// </summary>
    public Stream? Destination { get; init; }

    /// <summary>Whether part of a response was written to <see cref="Destination"/> and cannot be taken back.</summary>
    public bool HasIrrevocableOutput { get; set; }

    /// <summary>
    /// Whether at least part of the body was sent to a server. Until then, a request with a body cannot have any effect.
    /// </summary>
    public bool WasSent { get; private set; }

    /// <summary>Whether the request has no side effects, so that its outcome is never ambiguous.</summary>
    public bool IsRead => Method == HttpMethod.Get || IsDryRun;

    /// <summary>
    /// Whether an attempt may be abandoned because its server is not ready. Long work, such as a backup, would start over.
    /// </summary>
    public bool CanMove => IsRepeatable && ProcessingTime == TimeSpan.Zero;

    /// <summary>
    /// Whether the request needs one of the <see cref="RequestSlots"/>. A worker's requests must not wait behind enqueues, and
    /// long ones must not make enqueues wait.
    /// </summary>
    public bool NeedsSlot =>
        PathWithoutWait is not null || (!IsWorkerRequest && !IsStream && Wait + ProcessingTime == TimeSpan.Zero);

    public static string QueuePath(string queue) => "v1/queues/" + Uri.EscapeDataString(queue);

    public static string JobPath(string id) => "v1/jobs/" + Uri.EscapeDataString(id);

    public static string SchedulePath(string name) => "v1/schedules/" + Uri.EscapeDataString(name);

    public static string LimitPath(string name) => "v1/limits/" + Uri.EscapeDataString(name);

    public static string QuotaPath(string pattern) => "v1/quotas/" + Uri.EscapeDataString(pattern);

    public static string TokenPath(string name) => "v1/tokens/" + Uri.EscapeDataString(name);

    public static string NewKey() => Guid.NewGuid().ToString("N");

    public static ApiRequest Post<T>(string path, T body, JsonTypeInfo<T> type, string? key) =>
        new(HttpMethod.Post, path) { Body = RequestBody.Serialize(body, type), IdempotencyKey = key };

    /// <summary>
    /// Creates a PUT or DELETE of a schedule. A conditional one has a key, or its retry would fail because of its own effect. An
    /// unconditional one is idempotent, and has none, because the cluster remembers a bounded number of keys.
    /// </summary>
    public static ApiRequest ForSchedule(HttpMethod method, string name, ScheduleCondition? condition) =>
        new(method, SchedulePath(name)) { Condition = condition, IdempotencyKey = condition is null ? null : NewKey() };

    public static ApiRequest ForLease(LeaseRequest request, string? key) =>
        new(HttpMethod.Post, "v1/leases")
        {
            Body = request.Finish is null
                ? RequestBody.Serialize(request, ClientJson.Relaxed.LeaseRequest)
                : RequestBody.SerializeOrReject(request, ClientJson.Relaxed.LeaseRequest),
            IdempotencyKey = key,
            Wait = request.Wait,
            IsWorkerRequest = true,

            // Giving up a request also gives up its key, and with it any jobs that it was granted.
            Diagnosis = request.Finish is null ? null : new("""{"queues":[]}""", isCostly: true),
        };

    public HttpRequestMessage ToMessage(Uri server)
    {
        var message = new HttpRequestMessage(Method, new Uri(server, Path));
        if (IdempotencyKey is not null)
            message.Headers.Add("Idempotency-Key", IdempotencyKey);
        if (IfVersion is { } version)
            message.Headers.IfMatch.Add(new EntityTagHeaderValue(string.Create(CultureInfo.InvariantCulture, $"\"{version}\"")));
        if (Condition is not null)
            message.Headers.Add(Condition.Header, Condition.Value);
        if (LastEventId is not null)
            message.Headers.Add("Last-Event-ID", LastEventId);
        if (Body is not null)
            message.Content = new JsonContent(this, Body)
            {
                Headers = { ContentType = new MediaTypeHeaderValue("application/json") },
            };
        return message;
    }

    private sealed class JsonContent(ApiRequest request, RequestBody body) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        /// <summary>
        /// Records that the request was sent. HttpClient calls this method only after it has established a connection.
        /// </summary>
        protected override Task SerializeToStreamAsync(
            Stream stream,
            TransportContext? context,
            CancellationToken cancellationToken
        )
        {
            request.WasSent = true;
            return body.WriteToAsync(stream, cancellationToken);
        }

        protected override void SerializeToStream(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            request.WasSent = true;
            body.WriteTo(stream);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = body.Length;
            return true;
        }
    }
}
