using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Models;

namespace RaftQueue.Cli.Tests;

/// <summary>
/// A sample of everything that a backup must restore: jobs in all states (one of them leased), a queue with settings, a schedule,
/// and keys.
/// </summary>
internal sealed class SavedWork
{
    private const string Queue = "saved";
    private static readonly string[] s_paths = [$"v1/jobs?queue={Queue}", $"v1/queues/{Queue}", "v1/schedules/saved"];

    private readonly Dictionary<string, string> _shown = [];
    private EnqueuedJob _unique = null!;
    private EnqueuedJob _keyed = null!;
    private JobInfo _held = null!;
    private string _lastEvent = "";

    public static async Task<SavedWork> CreateAsync(RaftQueueClient client)
    {
        var work = new SavedWork();
        await client.Administration.ChangeQueueAsync(
            Queue,
            new QueueSettings
            {
                MaxJobs = 1000,
                Defaults = new JobDefaults { LeaseDuration = TimeSpan.FromMinutes(1) },
            }
        );
        await client.PutScheduleAsync("saved", new NewSchedule(Queue) { Cron = "0 5 1 1 *", TimeZone = "Europe/Berlin" });
        for (int i = 0; i < 3; i++)
            await client.EnqueueAsync(Queue, Job($"{i}"));
        IReadOnlyList<JobInfo> leased = await client.Leases.LeaseAsync(new LeaseRequest([Queue]) { MaxJobs = 2 });
        await client.Leases.AckAsync(new Ack(leased[0].Lease!.Token!, JsonText.FromString("done")));
        await client.Leases.NackAsync(new Nack(leased[1].Lease!.Token!, "broken") { Dead = true });
        await client.CancelAsync((await client.EnqueueAsync(Queue, Job("3"))).Id);
        work._unique = await client.EnqueueAsync(Queue, UniqueJob);
        work._keyed = await client.EnqueueAsync(Queue, Job("4"), new() { IdempotencyKey = "once" });
        await client.EnqueueAsync(
            "held",
            Job("5") with
            {
                Retry = new RetryOptions { Base = TimeSpan.FromMilliseconds(1), Jitter = 0 },
            }
        );
        work._held = Assert.Single(
            await client.Leases.LeaseAsync(new LeaseRequest(["held"]) { LeaseDuration = TimeSpan.FromHours(12) })
        );
        foreach (string path in s_paths)
            work._shown.Add(path, await ShowAsync(client, path));
        return work;
    }

    /// <summary>
    /// Watches a queue's job events after the backup was taken and records the last event id, so that a watch can later be
    /// resumed from it on the restored cluster.
    /// </summary>
    public async Task WatchAsync(RaftQueueClient client)
    {
        await using IAsyncEnumerator<JobEvent> events = client
            .Administration.WatchJobsAsync(new() { Queue = "watched" })
            .GetAsyncEnumerator();
        Task<bool> next = events.MoveNextAsync().AsTask();
        while (!next.IsCompleted)
            await client.EnqueueAsync("watched", new NewJob());
        Assert.True(await next);
        _lastEvent = events.Current.Id;
    }

    /// <summary>
    /// Asserts that the cluster restored from a backup has the saved data unchanged, except that the saved job's lease has
    /// expired. Also asserts that no job version or fencing token is reused.
    /// </summary>
    public async Task AssertRestoredAsync(RaftQueueClient copy)
    {
        await using IAsyncEnumerator<JobEvent> events = copy
            .Administration.WatchJobsAsync(new() { Queue = "watched", After = _lastEvent })
            .GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync() && events.Current.IsGap);
        JobInfo? held = await copy.GetJobAsync(_held.Id);
        Assert.True(held!.Version > _held.Version + 1_000_000);
        foreach (string path in s_paths)
            Assert.Equal(_shown[path], await ShowAsync(copy, path));
        JobInfo again = Assert.Single(
            await copy.Leases.LeaseAsync(new LeaseRequest(["held"]) { Wait = TimeSpan.FromSeconds(30) })
        );
        Assert.Equal((_held.Id, 2), (again.Id, again.Attempt));
        Assert.True(again.Lease!.Fence > _held.Lease!.Fence + 1_000_000);
        EnqueuedJob duplicate = await copy.EnqueueAsync(Queue, UniqueJob);
        Assert.Equal((_unique.Id, true), (duplicate.Id, duplicate.Duplicate));
        Assert.Equal(_keyed.Id, (await copy.EnqueueAsync(Queue, Job("4"), new() { IdempotencyKey = "once" })).Id);
    }

    private static NewJob UniqueJob => Job("6") with { Delay = TimeSpan.FromHours(1), Unique = new UniqueOptions("k") };

    private static NewJob Job(string payload) => new() { Payload = JsonText.Parse(payload), Tags = ["kept"] };

    /// <summary>Returns the resource without the fields that change over time.</summary>
    private static async Task<string> ShowAsync(RaftQueueClient client, string path)
    {
        using JsonDocument response = await client.Api.GetJsonAsync(path);
        JsonObject shown = JsonObject.Create(response.RootElement)!;
        shown.Remove("oldestReadyAgeMs");
        shown.Remove("oldestGroupBlockedAgeMs");
        foreach (JsonNode? job in shown["jobs"]?.AsArray() ?? [])
            job!.AsObject().Remove("version");
        return shown.ToJsonString();
    }
}
