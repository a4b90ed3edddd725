using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.RegularExpressions;
using Hangfire.Storage.Monitoring;
using RaftQueue.Client;
using RaftQueue.Client.Workers;

namespace RaftQueue.Hangfire;

/// <summary>
/// Lists Hangfire's servers. They do not register with the cluster, so those of other processes are found among its workers.
/// Thread-safe.
/// </summary>
internal sealed partial class ServerList(RaftQueueClient client)
{
    /// <summary>Between two short jobs, a server neither waits nor holds a lease, so it stays listed for this long.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(1);

    /// <summary>The servers of this process. A stopped one has no options.</summary>
    private readonly ConcurrentDictionary<string, (WorkerOptions? Options, DateTime StartedAt)> _local = new(
        StringComparer.Ordinal
    );

    private readonly ConcurrentDictionary<(string Server, string Queue), DateTime> _lastSeen = new();

    /// <summary>Matches a <see cref="JobExecutor.ServerId"/>, but not the default name of any other worker.</summary>
    [GeneratedRegex(":[0-9]+:[0-9a-f]{8}$", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex ServerId { get; }

    public void OnStarted(WorkerOptions options) => _local[options.Name] = (options, DateTime.UtcNow);

    public void OnStopped(string name) => _local[name] = default;

    public async Task<List<ServerDto>> ListAsync()
    {
        DateTime now = DateTime.UtcNow;
        await ObserveAsync(now).ConfigureAwait(false);
        foreach (KeyValuePair<(string, string), DateTime> stale in _lastSeen.Where(each => now - each.Value > MaxSilence))
            _lastSeen.TryRemove(stale);
        IEnumerable<ServerDto> remote = _lastSeen
            .GroupBy(each => each.Key.Server, StringComparer.Ordinal)
            .Select(server => new ServerDto
            {
                Name = server.Key,
                Queues = [.. server.Select(each => each.Key.Queue).Order(StringComparer.Ordinal)],
                Heartbeat = server.Max(each => each.Value),
            });
        IEnumerable<ServerDto> local = _local
            .Values.Where(server => server.Options is not null)
            .Select(server => new ServerDto
            {
                Name = server.Options!.Name,
                Queues = [.. server.Options.Queues],
                WorkersCount = server.Options.Concurrency,
                StartedAt = server.StartedAt,
                Heartbeat = now,
            });
        return [.. local.Concat(remote).OrderBy(server => server.Name, StringComparer.Ordinal)];
    }

    private static string? TextOf(JsonElement worker, string name) =>
        worker.TryGetProperty(name, out JsonElement value) ? value.GetString() : null;

    private async Task ObserveAsync(DateTime now)
    {
        using JsonDocument waiting = await client.Api.GetJsonAsync("v1/leases/waiting").ConfigureAwait(false);
        foreach (JsonElement worker in waiting.RootElement.GetProperty("workers").EnumerateArray())
        {
            foreach (JsonElement queue in worker.GetProperty("queues").EnumerateArray())
                Record(TextOf(worker, "worker"), queue.GetString()!, now);
        }

        IAsyncEnumerable<JobInfo> leased = client.Administration.ListJobsAsync(
            new() { States = [JobState.Leased] },
            new() { IncludeContent = false }
        );
        await foreach (JobInfo job in leased.ConfigureAwait(false))
            Record(job.Lease?.Worker, job.Queue, now);

        using JsonDocument recent = await client.Api.GetJsonAsync("v1/stats/workers").ConfigureAwait(false);
        foreach (JsonElement worker in recent.RootElement.GetProperty("workers").EnumerateArray())
            Record(
                TextOf(worker, "worker"),
                TextOf(worker, "queue")!,
                worker.GetProperty("lastLeasedAt").GetDateTimeOffset().UtcDateTime
            );
    }

    private void Record(string? worker, string queue, DateTime seenAt)
    {
        if (worker is not null && ServerId.IsMatch(worker) && !_local.ContainsKey(worker))
            _lastSeen.AddOrUpdate((worker, queue), seenAt, (_, known) => known > seenAt ? known : seenAt);
    }
}
