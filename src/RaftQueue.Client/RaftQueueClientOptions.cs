using System.Security.Cryptography.X509Certificates;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>Configures the servers, credentials, timeouts and retries of a client.</summary>
/// <remarks>
/// A client copies its options when it is created. <c>AddRaftQueueClient</c> reads them from configuration, where a duration has
/// the form <c>00:00:30</c>. A keyed client uses the named options with its key.
/// </remarks>
public sealed record RaftQueueClientOptions
{
    /// <summary>The HTTP addresses of the nodes, at least one. Any node can serve any request.</summary>
    public IReadOnlyList<Uri> Servers { get; set; } = [];

    /// <summary>
    /// The secret of a token or the <c>AdminToken</c>, if the cluster requires one. It is only sent to <see cref="Servers"/>.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>
    /// The certificate authorities to trust for HTTPS, instead of the system's trust store. Cannot be combined with
    /// <see cref="HttpMessageHandler"/>.
    /// </summary>
    public X509Certificate2Collection? CertificateAuthorities { get; set; }

    /// <summary>The path of a PEM file, as an alternative to <see cref="CertificateAuthorities"/>.</summary>
    public string? CertificateAuthorityFile { get; set; }

    /// <summary>
    /// The options for serializing and deserializing payloads. By default, names are camelCase, and a payload that lacks a
    /// required constructor parameter is an error. A trimmed or Native AOT application must set this to the <c>Options</c> of a
    /// source-generated <c>JsonSerializerContext</c>.
    /// </summary>
    public JsonSerializerOptions? JsonSerializerOptions { get; set; }

    /// <summary>
    /// Identifies the producer of the jobs that this client enqueues, such as <c>billing 3.2</c>. It is stored with each job and
    /// adds to the job's size. It has at most 128 characters.
    /// </summary>
    public string? Source { get; set; }

    /// <summary>
    /// A fixed timeout for a single attempt, in addition to any time that the request asks the server to wait. By default, the
    /// timeout is 15 seconds, and grows up to a minute while requests are slow. In both cases, a request leaves a server that is
    /// silent or not ready after about three seconds if another one is ready.
    /// </summary>
    public TimeSpan? RequestTimeout { get; set; }

    /// <summary>
    /// How long an enqueue or another interactive call retries after its first failure. The default of 5 seconds outlasts a
    /// leader election. It does not interrupt an attempt in progress (see <see cref="RequestTimeout"/>), and if the
    /// first server does not respond, a second one is always tried.
    /// </summary>
    public TimeSpan MaxRetryDuration { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the calls that lease and finish jobs retry before they fail. The default of 30 seconds outlasts a node restart.
    /// </summary>
    public TimeSpan MaxWorkerRetryDuration { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The delay after all servers have failed once, by default 50 ms. It doubles with each round of attempts.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The maximum delay between attempts, by default 2 seconds, unless the server requests a longer one.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A custom HTTP handler, which the client does not dispose. By default, the client connects directly to the servers. A
    /// custom handler is called asynchronously, so lease extensions and Hangfire's calls then depend on the thread pool.
    /// </summary>
    public HttpMessageHandler? HttpMessageHandler { get; set; }

    /// <summary>Whether <c>AddRaftQueueClient</c> omits its health check, <c>raftqueue</c> or <c>raftqueue_KEY</c>.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>
    /// Whether <c>AddRaftQueueClient</c> leaves the spans out of OpenTelemetry. All clients share one source, so this applies
    /// only if all of them set it.
    /// </summary>
    public bool DisableTracing { get; set; }

    /// <summary>Like <see cref="DisableTracing"/>, but for the metrics.</summary>
    public bool DisableMetrics { get; set; }

    /// <summary>The errors that were found in the configuration. They are reported with those of the final values.</summary>
    internal List<string> Errors { get; } = [];

    /// <summary>
    /// Called to report that a client call is stalled and still retrying. One second after every server has failed once, the
    /// callback receives the last error. If three seconds pass without any response, it receives null instead. Must not throw.
    /// </summary>
    internal Action<RaftQueueException?>? OnNoResponse { get; set; }

    /// <summary>Called when a call succeeds after <see cref="OnNoResponse"/> was called for it. Must not throw.</summary>
    internal Action? OnRecovered { get; set; }

    /// <summary>
    /// Concurrent calls are batched into one request, which normally waits for the previous batch to complete. This is the
    /// longest such wait. The limit keeps leases from expiring while the previous batch hangs on a dead connection.
    /// </summary>
    internal TimeSpan MaxBatchWait { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Awaited before each request, whose timeouts start afterwards. Its exception fails the request.</summary>
    internal Func<Task>? BeforeRequest { get; set; }

    /// <summary>The size above which jobs are split over several requests. It must be below the nodes' limit.</summary>
    internal int MaxBatchBytes { get; set; } = 7 << 20;

    /// <summary>The estimated size of a request that combines several calls. A default nginx accepts 1 MiB.</summary>
    internal int MaxSharedBytes => Math.Min(MaxBatchBytes, 850_000);

    /// <summary>
    /// Runs the middleware around each enqueue. Its second argument is a function that sends the jobs currently in the
    /// context.
    /// </summary>
    internal Func<EnqueueContext, Func<Task>, Task>? EnqueueMiddleware { get; set; }

    /// <summary>Returns a description without the token, so that the options are safe to log.</summary>
    public override string ToString() =>
        $"{nameof(RaftQueueClientOptions)} {{ {nameof(Servers)} = {string.Join(", ", Servers)} }}";
}
