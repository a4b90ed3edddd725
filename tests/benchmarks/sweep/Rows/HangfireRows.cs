using Hangfire;
using Hangfire.Common;
using Hangfire.States;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Hangfire;

namespace RaftQueue.Sweep.Rows;

/// <summary>Hangfire's client, server and monitoring API on the RaftQueue storage.</summary>
public static class HangfireRows
{
    private const int Repeats = 20;

    internal static Row[] All =>
        [
            new("hangfire: enqueue", 200, "job", CreateAsync),
            new("hangfire: server", 1000, "job", ServeAsync),
            new("hangfire: add recurring jobs", 100, "schedule", async t =>
            {
                int before = RecurringCount(t);
                await t.MeasureAsync(t.Size, () => AddRecurringAsync(t));
                Assert.Equal(before + t.Size, RecurringCount(t));
            }),
            new("hangfire: statistics among recurring jobs", 100, "request", async t =>
            {
                await AddRecurringAsync(t);
                int recurring = RecurringCount(t);
                await MonitorAsync(t, api => Assert.Equal(recurring, api.GetStatistics().Recurring));
            }),
            new("hangfire: statistics among failed jobs", 5000, "request", async t =>
            {
                await CopyAsync(t, dead: true);
                int failed = await t.Api.CountAsync("state=dead");
                await MonitorAsync(t, api => Assert.Equal(failed, api.GetStatistics().Failed));
            }),
            new("hangfire: a page of failed jobs", 5000, "request", async t =>
            {
                await CopyAsync(t, dead: true);
                await MonitorAsync(t, api => Assert.InRange(api.FailedJobs(0, 20).Count, Math.Min(20, t.Size), 20));
            }),
        ];

    /// <summary>The method of every job. Hangfire calls only public methods of public types.</summary>
    public static void Handle(int number, string text) => Assert.True(number >= 0 && text.Length > 0);

    private static RaftQueueStorage Storage(Trial t) =>
        t.Site.Once($"storage {t.Queue}", () => new RaftQueueStorage(t.Site.Client));

    private static Job NewJob(int number, string text) => Job.FromExpression(() => Handle(number, text));

    private static Job[] Jobs(Trial t) => [.. Enumerable.Range(0, t.Size).Select(i => NewJob(i, t.Text(60)))];

    // Hangfire's calls block, so they get a thread of their own.
    private static Task OnThreadAsync(Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static Task EnqueueAsync(Trial t, Job[] jobs)
    {
        var client = new BackgroundJobClient(Storage(t));
        return OnThreadAsync(() => Array.ForEach(jobs, job => client.Create(job, new EnqueuedState(t.Queue))));
    }

    /// <summary>Fills the queue with copies of a job from Hangfire, which is much faster than its client.</summary>
    private static async Task CopyAsync(Trial t, bool dead)
    {
        await EnqueueAsync(t, [NewJob(0, t.Text(60))]);
        JsonNode listed = await t.Api.ItemsAsync($"jobs?queue={t.Queue}", "jobs").SingleAsync();
        JsonObject job = (await t.Api.SendAsync(HttpMethod.Delete, $"jobs/{listed["id"]}", null)).AsObject();
        string members = string.Join(
            ',',
            job.Where(member => member.Key is "type" or "source" or "payload" or "headers" or "tags")
                .Select(member => $"'{member.Key}':{member.Value!.ToJsonString()}")
        );
        await t.Api.EnqueueAsync(
            t.Queue,
            Enumerable.Range(0, t.Size).Select(i => $"{{{members}{(dead ? "," + ReadRows.Dead(t, i) : "")}}}")
        );
    }

    private static async Task CreateAsync(Trial t)
    {
        Job[] jobs = Jobs(t);
        await t.MeasureAsync(t.Size, () => EnqueueAsync(t, jobs));
        await t.ExpectAsync("ready", t.Size);
    }

    private static async Task ServeAsync(Trial t)
    {
        await CopyAsync(t, dead: false);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<JobStorage>(Storage(t));
        builder.Services.AddRaftQueueHangfireServer(server => server.Queues = [t.Queue]);
        using IHost host = builder.Build();
        await t.MeasureAsync(t.Size, async () =>
        {
            await host.StartAsync();
            await t.Api.PollAsync($"queues/{t.Queue}", queue =>
                (int)queue["succeededTotal"]! + (int)queue["failedTotal"]! >= t.Size
            );
        });
        await host.StopAsync();
        await t.ExpectAsync("succeeded", t.Size);
    }

    private static Task AddRecurringAsync(Trial t)
    {
        var manager = new RecurringJobManager(Storage(t));
        return OnThreadAsync(() =>
        {
            foreach ((int i, Job job) in Jobs(t).Index())
                manager.AddOrUpdate($"{t.Queue}-{i}", job, $"{t.Next(60)} {t.Next(24)} 29 2 *", new RecurringJobOptions());
        });
    }

    private static int RecurringCount(Trial t)
    {
        using IStorageConnection connection = Storage(t).GetConnection();
        return connection.GetAllItemsFromSet("recurring-jobs").Count;
    }

    private static Task MonitorAsync(Trial t, Action<IMonitoringApi> read) => t.MeasureAsync(Repeats, () => OnThreadAsync(() =>
            {
                for (int i = 0; i < Repeats; i++)
                    read(Storage(t).GetMonitoringApi());
            }));
}
