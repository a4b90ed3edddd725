using System.Collections.Concurrent;
using Hangfire;
using Hangfire.Server;
using Hangfire.Storage;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>
/// A Hangfire storage that translates background jobs to RaftQueue jobs, and recurring jobs to schedules. It is not a general
/// data store: locks, sets, hashes, lists, counters and the monitoring API throw <see cref="NotSupportedException"/>.
/// </summary>
public sealed class RaftQueueStorage : JobStorage
{
    /// <summary>Creates a storage that uses <paramref name="client"/>, which it does not dispose.</summary>
    /// <exception cref="NotSupportedException">An unsupported extension, such as Hangfire.Console, is configured.</exception>
    public RaftQueueStorage(RaftQueueClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        UnsupportedExtensions.ThrowIfConfigured();
        Client = client;
        Locks = new ConcurrencyLimits(this);
        CreationFilters.Install();
    }

    /// <summary>Gets the client, which replaces Hangfire's monitoring API for listing jobs and queues.</summary>
    public RaftQueueClient Client { get; }

    public override bool LinearizableReads => true;

    /// <summary>The key of the client in the container, whose health check also reports on the servers.</summary>
    internal string? ClientName { get; init; }

    internal ConcurrencyLimits Locks { get; }

    /// <summary>The jobs that are running in this process, by id.</summary>
    internal ConcurrentDictionary<string, LeasedJob> Running { get; } = new(StringComparer.Ordinal);

    public override IStorageConnection GetConnection() => new StorageConnection(this);

    /// <exception cref="NotSupportedException">Always.</exception>
    public override IMonitoringApi GetMonitoringApi() => throw Unsupported.Monitoring();

    /// <summary>Throws, so that Hangfire's own server fails when it starts instead of running without processing jobs.</summary>
    /// <exception cref="NotSupportedException">Always.</exception>
    public override IEnumerable<IBackgroundProcess> GetServerRequiredProcesses() => throw Unsupported.Server();

    public override bool HasFeature(string featureId) =>
        featureId == JobStorageFeatures.JobQueueProperty || featureId == JobStorageFeatures.ProcessesInsteadOfComponents;

    public override string ToString() => "RaftQueue";
}
