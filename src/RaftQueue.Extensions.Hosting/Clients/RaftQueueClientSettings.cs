using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>
/// The settings of a client that <c>AddRaftQueueClient</c> or <c>AddKeyedRaftQueueClient</c> registers. All but
/// <see cref="Json"/> and <see cref="Handler"/> can be set in configuration or in the connection string. They are read once, at
/// startup. A keyed client's settings are the named options with its name.
/// </summary>
public sealed class RaftQueueClientSettings
{
    private static readonly RaftQueueClientOptions Defaults = new() { Servers = [] };

    /// <inheritdoc cref="RaftQueueClientOptions.Servers"/>
    public IReadOnlyList<Uri> Servers { get; set; } = [];

    /// <inheritdoc cref="RaftQueueClientOptions.Token"/>
    public string? Token { get; set; }

    /// <summary>A PEM file with the certificate authorities to trust for HTTPS, instead of the system's trust store.</summary>
    public string? CertificateAuthorityFile { get; set; }

    /// <inheritdoc cref="RaftQueueClientOptions.Source"/>
    public string? Source { get; set; }

    /// <inheritdoc cref="RaftQueueClientOptions.RequestTimeout"/>
    public TimeSpan? RequestTimeout { get; set; }

    /// <inheritdoc cref="RaftQueueClientOptions.RetryFor"/>
    public TimeSpan RetryFor { get; set; } = Defaults.RetryFor;

    /// <inheritdoc cref="RaftQueueClientOptions.WorkerRetryFor"/>
    public TimeSpan WorkerRetryFor { get; set; } = Defaults.WorkerRetryFor;

    /// <summary>Whether to omit the health check, which is named <c>raftqueue</c> or <c>raftqueue_NAME</c>.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>
    /// Whether to leave the spans out of OpenTelemetry. All clients share one source, so this applies only if all of them set it.
    /// </summary>
    public bool DisableTracing { get; set; }

    /// <summary>
    /// Whether to leave the metrics out of OpenTelemetry. All clients share one meter, so this applies only if all of them set
    /// it.
    /// </summary>
    public bool DisableMetrics { get; set; }

    /// <inheritdoc cref="RaftQueueClientOptions.Json"/>
    public JsonSerializerOptions? Json { get; set; }

    /// <inheritdoc cref="RaftQueueClientOptions.Handler"/>
    public HttpMessageHandler? Handler { get; set; }

    /// <inheritdoc cref="RaftQueueClientOptions.MaxBatchBytes"/>
    internal int MaxBatchBytes { get; set; } = Defaults.MaxBatchBytes;

    /// <summary>The mistakes that were found in the configuration. They are reported with those of the final values.</summary>
    internal List<string> Errors { get; } = [];
}
