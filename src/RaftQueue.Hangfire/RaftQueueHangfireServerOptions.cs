using Hangfire;
using RaftQueue.Client.Workers;

namespace RaftQueue.Hangfire;

/// <summary>Hangfire's server options, and those that only RaftQueue has.</summary>
/// <remarks>
/// The configuration section <c>RaftQueue:Hangfire</c> sets every server's defaults for <c>WorkerCount</c>,
/// <see cref="LeaseDuration"/> and <see cref="MaxPrefetch"/>. If an option is unknown or invalid, the
/// host fails to start with an <see cref="Microsoft.Extensions.Options.OptionsValidationException"/>.
/// </remarks>
public sealed class RaftQueueHangfireServerOptions : BackgroundJobServerOptions
{
    /// <summary>The storage whose jobs the server runs, or null for the one that <c>AddHangfire</c> sets.</summary>
    public RaftQueueStorage? Storage { get; set; }

    /// <inheritdoc cref="WorkerOptions.LeaseDuration"/>
    public TimeSpan? LeaseDuration { get; set; }

    /// <inheritdoc cref="WorkerOptions.MaxPrefetch"/>
    public int? MaxPrefetch { get; set; }
}
