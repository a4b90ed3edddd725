using System.Text;
using RaftQueue.Client.Administration;
using StackExchange.Redis;
using static RaftQueue.Import.Sources.SourceValues;

namespace RaftQueue.Import.Sources;

/// <summary>Reads BullMQ, which stores job ids in lists and sorted sets per queue, and a hash per job.</summary>
internal sealed class BullMq(IDatabase redis, KeyIndex keys, string prefix) : Source(redis, keys, prefix), IJobHashes
{
    /// <summary>The suffixes of the keys that reveal a queue.</summary>
    private static readonly string[] QueueKeys =
    [
        "meta",
        "repeat",
        "active",
        "wait",
        "paused",
        "prioritized",
        "waiting-children",
        "delayed",
        "failed",
    ];

    public override string KnownKeys =>
        @"[^:]+:(meta|id|pc|events|marker|completed|stalled|stalled-check|limiter|delay|priority|(de|metrics):.+"
        + @"|.+:(logs|lock|dependencies|processed|failed|unsuccessful))";

    public string KeyOf(RedisCollection collection, Entry entry) => BullMqJob.KeyOf(collection, entry);

    public async Task<(string? Queue, bool? IsFinished)> InspectAsync(string key, RedisType type)
    {
        string queue = key[Prefix.Length..].Split(':')[0];
        if (type != RedisType.Hash)
            return (queue, null);
        RedisValue[] times = await Redis.HashGetAsync(key, ["timestamp", "finishedOn"]).ConfigureAwait(false);
        return (queue, times[0].IsNull ? null : times[1].HasValue);
    }

    /// <summary>Omits this application's queues, whose keys for metrics and flows resemble those of a nested prefix.</summary>
    public override IEnumerable<string> FindNestedPrefixes() =>
        base.FindNestedPrefixes().Where(other => !Keys.Contains(other + "meta"));

    public override IEnumerable<string> FindPrefixes() =>
        Keys.Under("")
            .Select(static key => key.Split(':'))
            .Where(static parts => parts.Length > 2 && QueueKeys.Contains(parts[^1]))
            .Select(static parts => string.Join(':', parts[..^2]) + ":");

    public override async Task<string?> FindWorkerAsync()
    {
        string[] clients = await ClientsAsync().ConfigureAwait(false);
        string? found = QueueNames()
            .FirstOrDefault(queue =>
                Keys.Contains($"{Prefix}{queue}:active")
                || clients.Any(client => IsWorker(client, Prefix + Convert.ToBase64String(Encoding.UTF8.GetBytes(queue))))
            );
        return found is null ? null : $"a worker of the queue {found}";
    }

    public override async Task<IReadOnlyList<SourceQueue>> FindQueuesAsync()
    {
        string[] queues = [.. QueueNames().Where(queue => Keys.TypeOf($"{Prefix}{queue}:meta") == RedisType.Hash)];
        Dictionary<string, RedisValue>[] settings = await HashesAsync(queues.Select(queue => $"{Prefix}{queue}:meta"))
            .ConfigureAwait(false);
        return
        [
            .. queues.Zip(settings, (queue, meta) =>
                new SourceQueue(
                    queue,
                    $"{Prefix}{queue}:meta",
                    meta.ContainsKey("paused"),
                    NumberOf(meta, "concurrency"),
                    NumberOf(meta, "max") is { } max && meta.GetValueOrDefault("duration").TryParse(out long durationMs)
                        ? new QueueRate(max, DelayOf(durationMs))
                        : null
                )
            ),
        ];
    }

    public override async Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync()
    {
        var collections = new List<RedisCollection>();
        foreach (string queue in QueueNames())
        {
            string key = Prefix + queue;
            // This key counts the jobs that have a priority.
            bool hasPriorities = await Redis.KeyExistsAsync(key + ":pc").ConfigureAwait(false);
            collections.AddRange([
                // Schedules come first, because the outcome for a schedule decides what happens to its next run.
                new RedisCollection(key + ":repeat", JobKind.Scheduled, ReadEnd.Lowest, queue, hasPriorities, HasSchedules: true),
                new RedisCollection(key + ":active", JobKind.Waiting, ReadEnd.Right, queue, hasPriorities),
                new RedisCollection(key + ":wait", JobKind.Waiting, ReadEnd.Right, queue, hasPriorities),
                new RedisCollection(key + ":paused", JobKind.Waiting, ReadEnd.Right, queue, hasPriorities),
                new RedisCollection(key + ":prioritized", JobKind.Waiting, Queue: queue, HasPriorities: hasPriorities),
                new RedisCollection(key + ":waiting-children", JobKind.Waiting, Queue: queue),
                new RedisCollection(key + ":delayed", JobKind.Scheduled, Queue: queue, HasPriorities: hasPriorities),
                new RedisCollection(key + ":failed", JobKind.Dead, Queue: queue, HasPriorities: hasPriorities),
            ]);
        }

        return Existing(collections);
    }

    public override Task<IReadOnlyList<UnreadData>> FindUnreadAsync() =>
        Task.FromResult<IReadOnlyList<UnreadData>>([.. Unread("^[^:]+:groups(:[^:]+)?$", "job groups of BullMQ Pro")]);

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        Dictionary<string, RedisValue>[] hashes = await HashesAsync(entries.Select(entry => BullMqJob.KeyOf(collection, entry)))
            .ConfigureAwait(false);
        return await Task.WhenAll(
                entries.Select(
                    (entry, i) =>
                        collection.HasSchedules
                            ? ReadSchedulerAsync(collection, entry, hashes[i])
                            : ReadJobAsync(collection, entry, hashes[i])
                )
            )
            .ConfigureAwait(false);
    }

    public override void Remove(ITransaction transaction, RedisCollection collection, SourceJob found)
    {
        if (!found.ReplacesNextRun)
            return;
        string queue = BullMqJob.QueuePrefixOf(collection);
        string run = BullMqJob.NextRunOf(found.Id, found.Entry.Score);
        _ = transaction.SortedSetRemoveAsync(queue + "delayed", run);
        _ = transaction.KeyDeleteAsync(queue + run);
    }

    private async Task<SourceJob> ReadSchedulerAsync(
        RedisCollection collection,
        Entry entry,
        Dictionary<string, RedisValue> definition
    )
    {
        string queue = BullMqJob.QueuePrefixOf(collection);
        string run = BullMqJob.NextRunOf(entry.Value.ToString(), entry.Score);
        Dictionary<string, RedisValue>[] runs = await HashesAsync([queue + run]).ConfigureAwait(false);
        double? score = await Redis.SortedSetScoreAsync(queue + "delayed", run).ConfigureAwait(false);
        return BullMqJob.ReadScheduler(collection, entry, definition, runs[0], score);
    }

    private async Task<SourceJob> ReadJobAsync(RedisCollection collection, Entry entry, Dictionary<string, RedisValue> job)
    {
        SourceJob found = BullMqJob.Read(collection, entry, job);
        string key = BullMqJob.KeyOf(collection, entry);
        if (found.Job is null)
            return found;
        // A parent leaves waiting-children when its children have finished, but it still needs their results.
        if (Keys.Contains(key + ":processed") || Keys.Contains(key + ":dependencies") || Keys.All.ContainsKey(key + ":failed"))
            return found with { Job = null, SkipReason = PartOfFlow };
        if (Keys.Contains(key + ":logs"))
            found.Dropped.Add("log lines");
        if (found.Kind == JobKind.Dead || (string?)job.GetValueOrDefault("rjk") is not { } scheduler)
            return found;
        double? next = await Redis
            .SortedSetScoreAsync(BullMqJob.QueuePrefixOf(collection) + "repeat", scheduler)
            .ConfigureAwait(false);
        return next is { } score && BullMqJob.NextRunOf(scheduler, score) == found.Id
            ? found with
            {
                NextRunOf = scheduler,
            }
            : found;
    }

    /// <summary>
    /// Returns whether a Redis client name belongs to a worker of the queue. BullMQ workers name their connections after their
    /// queue, optionally followed by their own name.
    /// </summary>
    private static bool IsWorker(string client, string queue) =>
        client == queue || client.StartsWith(queue + ":w:", StringComparison.Ordinal);

    private async Task<string[]> ClientsAsync()
    {
        try
        {
            IServer[] primaries = await RedisPrimaries.FindAsync(Redis.Multiplexer).ConfigureAwait(false);
            return
            [
                .. (await Task.WhenAll(primaries.Select(static server => server.ClientListAsync())).ConfigureAwait(false))
                    .SelectMany(static clients => clients)
                    .Where(client => client.Database == Redis.Database)
                    .Select(static client => client.Name ?? ""),
            ];
        }
        catch (RedisServerException)
        {
            return []; // Managed Redis services may forbid CLIENT LIST. Only workers with an active job are detected then.
        }
    }

    /// <summary>Returns the queues under the prefix. A queue's name has no colon, so longer keys have another prefix.</summary>
    private IEnumerable<string> QueueNames() =>
        Keys.Under(Prefix)
            .Select(static key => key.Split(':'))
            .Where(static parts => parts.Length == 2 && QueueKeys.Contains(parts[1]))
            .Select(static parts => parts[0])
            .Distinct(StringComparer.Ordinal);
}
