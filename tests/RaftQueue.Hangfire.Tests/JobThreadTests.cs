using System.Collections.Concurrent;
using System.Globalization;
using Hangfire.Common;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Hangfire.Tests;

[Collection(HangfireCollection.Name)]
public sealed class JobThreadTests(Cluster cluster)
{
    private readonly Trace _trace = new();
    private readonly ConcurrentQueue<Thread> _threads = new();

    private string Key => _trace.Key;

    [Fact]
    public async Task ThreadsAreReusedAndEndWithTheServer()
    {
        await using (App app = await StartAsync(workers: 3))
        {
            for (int i = 0; i < 3; i++)
                app.Client.Enqueue<ThreadJobs>(Key, jobs => jobs.WaitForGateAsync(Key));
            await _trace.WaitForAsync(3);
            for (int i = 0; i < 20; i++)
                app.Client.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "later"));
            _trace.Gate.SetResult();
            await _trace.WaitForAsync(23);
            Assert.Equal(3, _threads.Count);
        }

        await Eventually.TrueAsync(() => _threads.All(thread => !thread.IsAlive), "the threads have ended");
    }

    [Fact]
    public async Task AJobDoesNotInheritTheContextOfThePreviousOne()
    {
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        culture.NumberFormat.CurrencySymbol = "configured";
        await using App app = await StartAsync(workers: 1, thread => thread.CurrentCulture = culture);
        foreach (string name in (string[])["first", "second"])
        {
            string id = app.Client.Enqueue<ThreadJobs>(Key, jobs => jobs.LeaveState(Key, name));
            await cluster.WaitForAsync(id, job => job.IsFinished);
            Assert.Equal(name, Assert.Single((await cluster.Admin.Administration.GetJobLogsAsync(id))!.Lines).Message);
        }

        Assert.Single(_threads);
        Assert.Equal("none/none/configured, none/none/configured", _trace.ToString());
    }

    [Fact]
    public async Task AnIdleThreadSurvivesAnInterrupt()
    {
        await using App app = await StartAsync(workers: 1);
        await app.WaitForAsync(app.Client.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "before")), "Succeeded");
        Thread thread = Assert.Single(_threads);
        await Eventually.TrueAsync(() => thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin), "the thread is idle");
        thread.Interrupt();
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "after"));
        JobInfo job = await cluster.WaitForAsync(id, job => job.IsFinished);
        Assert.Equal((JobState.Succeeded, 1), (job.State, _threads.Count));
    }

    /// <summary>The server has no filters, because Hangfire's default filters set and restore the culture themselves.</summary>
    private Task<App> StartAsync(int workers, Action<Thread>? configure = null) =>
        App.StartAsync(services =>
            services
                .AddHangfire(config => config.UseRaftQueueStorage(cluster.Options))
                .AddRaftQueueHangfireServer(options =>
                {
                    App.Configure(options, Key);
                    options.WorkerCount = workers;
                    options.FilterProvider = new JobFilterCollection();
                    options.WorkerThreadConfigurationAction = _threads.Enqueue + configure;
                })
        );

    public sealed class ThreadJobs(ILogger<ThreadJobs> logger)
    {
        private static readonly AsyncLocal<string> Ambient = new();

        public Task WaitForGateAsync(string key)
        {
            logger.LogInformation("Waiting");
            Trace.Of(key).Add("waiting");
            return Trace.Of(key).Gate.Task;
        }

        public void LeaveState(string key, string name)
        {
            logger.LogInformation("{Name}", name);
            string context = SynchronizationContext.Current?.GetType().Name ?? "none";
            Trace.Of(key).Add($"{Ambient.Value ?? "none"}/{context}/{NumberFormatInfo.CurrentInfo.CurrencySymbol}");
            Ambient.Value = name;
            SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
            CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        }
    }
}
