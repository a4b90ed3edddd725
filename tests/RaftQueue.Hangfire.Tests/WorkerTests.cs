using System.Net.Mail;
using Hangfire.InMemory;
using Hangfire.Server;
using Hangfire.States;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Testing;

namespace RaftQueue.Hangfire.Tests;

[Collection(HangfireCollection.Name)]
public sealed class WorkerTests(Cluster cluster)
{
    private readonly Trace _trace = new();

    /// <summary>The key of the trace, which also serves as the name of the test's own queue.</summary>
    private string Key => _trace.Key;

    [Fact]
    public async Task JobsAreReadableThroughTheApi()
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        var order = new Order(7, "Zoë", [42m]);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.TotalAsync(Key, order, default, DayOfWeek.Monday, null, 1));
        JobInfo job = await cluster.WaitForAsync(id, job => job.IsFinished);
        Assert.Equal(("Jobs.TotalAsync", "42"), (job.Type, job.Result?.Text));
        Assert.Contains("""{"Number":7,"Customer":"Zoë","Prices":[42.0]}""", job.Payload?.Text, StringComparison.Ordinal);
        Assert.Equal("Order 7", Assert.Single((await cluster.Admin.Administration.GetJobLogsAsync(id))!.Lines).Message);

        JobInfo dead = await cluster.WaitForAsync(app.Client.Enqueue<Jobs>(Key, jobs => jobs.Fail(Key, 9, null!)), job =>
            job.IsFinished
        );
        Assert.Equal(JobState.Dead, dead.State);
        Assert.StartsWith("System.InvalidOperationException: Out of stock.", dead.Error, StringComparison.Ordinal);
        Assert.Contains("Jobs.Fail(", dead.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AnOperatorCanEditAndRetryAFailedJob()
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Fail(Key, 99, null!));
        string child = app.Client.ContinueJobWith<Jobs>(id, Key, jobs => jobs.Say(Key, "child"));
        JobInfo dead = await cluster.WaitForAsync(id, job => job.IsFinished);
        string payload = dead.Payload!.Value.Text.Replace(",99,", ",0,", StringComparison.Ordinal);
        await cluster.Admin.ChangeAsync(id, new JobChange { Payload = JsonText.Parse(payload) });
        await cluster.Admin.RetryAsync(id);
        await app.WaitForAsync(child, "Succeeded");
        Assert.Equal("retry 0, retry 1, retry 2, retry 2, child", _trace.ToString());
    }

    [Fact]
    public async Task AnotherInstanceReadsTheParametersOfARunningJobButCannotSetThem()
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.WaitAsync(Key, null!, CancellationToken.None));
        using IStorageConnection other = new RaftQueueStorage(cluster.Admin).GetConnection();
        await Eventually.TrueAsync(() => other.GetJobParameter(id, "Starts") == "1");
        Assert.Throws<NotSupportedException>(() => other.SetJobParameter(id, "Starts", "0"));
    }

    [Fact]
    public async Task ADiscardedResultIsReported()
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Produce(2 << 20));
        string reader = app.Client.ContinueJobWith<Jobs>(id, Key, jobs => jobs.Consume(Key, null));
        Assert.Contains(
            $"result of job {id}",
            (await cluster.WaitForAsync(reader, job => job.IsFinished)).Error,
            StringComparison.Ordinal
        );
        Assert.Contains("ResultBytes", (await cluster.Admin.GetJobAsync(id))!.Result?.Text, StringComparison.Ordinal);
        Assert.Contains(app.Log.From(LogLevel.Warning), line =>
            line.Text.Contains($"{id} was discarded", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task ADeadLetterThatIsMovedBackHasAllItsRetries()
    {
        string letters = $"{Key}-dead";
        await cluster.Admin.Administration.PutQueueAsync(Key, new() { DeadLetterQueue = letters });
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Fail(Key, 4, null!));
        await cluster.WaitForAsync(id, job => job.MovedTo?.Id is not null);
        Assert.Equal("Deleted", app.StateOf(id));
        await cluster.Admin.Administration.ChangeJobsAsync(
            new JobFilter { Queue = letters },
            BulkAction.Move,
            new() { Destination = Key }
        );
        await _trace.WaitForAsync(5);
        Assert.Equal("retry 0, retry 1, retry 2, retry 0, retry 1", _trace.ToString());
    }

    [Fact]
    public async Task ShutdownReleasesAJobWithoutUsingAnAttempt()
    {
        string id;
        await using (App app = await App.StartAsync(cluster.Options, Key))
        {
            id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.WaitAsync(Key, null!, CancellationToken.None));
            await _trace.WaitForAsync(1);
        }

        JobInfo job = await cluster.WaitForAsync(id, job => job.State != JobState.Leased);
        Assert.Equal((JobState.Ready, 0), (job.State, job.Attempt));
        _trace.Gate.SetResult();
        await using App next = await App.StartAsync(cluster.Options, Key);
        await next.WaitForAsync(id, "Succeeded");
        Assert.Equal("started 0/0, cancelled, started 0/1", _trace.ToString());
    }

    [Fact]
    public async Task ShutdownWaitsForAJobUntilTheStopTimeout()
    {
        App app = await App.StartAsync(services =>
            services
                .AddHangfire(config => config.UseRaftQueueStorage(cluster.Options))
                .AddRaftQueueHangfireServer(options =>
                    (options.Queues, options.StopTimeout, options.ShutdownTimeout) = (
                        [Key],
                        TimeSpan.FromMinutes(2),
                        TimeSpan.FromMinutes(3)
                    )
                )
        );
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.WaitAsync(Key, null!, CancellationToken.None));
        await _trace.WaitForAsync(1);
        ValueTask stopping = app.DisposeAsync();
        Assert.Equal(JobState.Leased, (await cluster.Admin.GetJobAsync(id))!.State);
        _trace.Gate.SetResult();
        await stopping;
        Assert.Equal(JobState.Succeeded, (await cluster.Admin.GetJobAsync(id))!.State);
    }

    [Fact]
    public async Task ACrashDoesNotCountAsARetry()
    {
        await cluster.Admin.Administration.PutQueueAsync(
            Key,
            new() { Defaults = new() { Retry = new() { Base = TimeSpan.FromMilliseconds(1) } } }
        );
        string id;
        await using (App producer = await App.StartAsync(cluster.Options))
            id = producer.Client.Enqueue<Jobs>(Key, jobs => jobs.Fail(Key, 99, null!));
        var crash = new LeaseRequest([Key]) { LeaseDuration = TimeSpan.FromMilliseconds(100) };
        for (int i = 0; i < 3; i++)
            await Eventually.TrueAsync(async () => (await cluster.Admin.Leases.LeaseAsync(crash)).Count == 1);
        await using App app = await App.StartAsync(cluster.Options, Key);
        JobInfo dead = await cluster.WaitForAsync(id, job => job.IsFinished);
        Assert.Equal((6, 102), (dead.Attempt, dead.MaxAttempts));
        Assert.Equal("retry 0, retry 1, retry 2", _trace.ToString());
    }

    [Fact]
    public async Task JobsThatCannotBeLoadedAreLeftToOtherWorkers()
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string known = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "known"));
        string payload = (await cluster.WaitForAsync(known, job => job.IsFinished)).Payload!.Value.Text;
        (string Payload, string Reason)[] cases =
        [
            (payload.Replace("\"Say\"", "\"NewMethod\"", StringComparison.Ordinal), "NewMethod"),
            (payload.Replace("Tests.Jobs", "Tests.NewClass", StringComparison.Ordinal), "NewClass"),
            ("""{"type":"invoice"}""", "not a Hangfire job"),
            ("[1]", "not a Hangfire job"),
        ];
        foreach ((string text, string reason) in cases)
        {
            EnqueuedJob enqueued = await cluster.Admin.EnqueueAsync(
                Key,
                new NewJob { Payload = JsonText.Parse(text), Type = reason }
            );
            JobInfo job = await cluster.WaitForAsync(enqueued.Id, job => job.State != JobState.Leased && job.Attempts.Count > 0);
            Assert.Equal((0, "released"), (job.Attempt, job.Attempts[0].Outcome));
            Assert.Contains(reason, job.Attempts[0].Reason, StringComparison.Ordinal);
        }

        Assert.Equal(
            3,
            app.Log.From(LogLevel.Warning).Count(line => line.Text.Contains("cannot load", StringComparison.Ordinal))
        );
        Assert.Equal("known", _trace.ToString());
    }

    [Fact]
    public async Task AnUnreadableArgumentOfAKnownMethodFailsTheJob()
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        using var mail = new MailMessage("shop@example.org", "ada@example.org");
        string id = app.Client.Enqueue<Mailer>(Key, mailer => mailer.Send(mail));
        JobInfo job = await cluster.WaitForAsync(id, job => job.State != JobState.Leased && job.Attempts.Count > 0);
        Assert.Equal("failed", job.Attempts[0].Outcome);
        Assert.Contains("MailAddress", job.Error, StringComparison.Ordinal);
        await cluster.Admin.ChangeAsync(id, new() { Delay = TimeSpan.Zero });
        job = await cluster.WaitForAsync(id, job => job.State != JobState.Leased && job.Attempts.Count > 1);
        Assert.Equal(JobState.Dead, job.State);
    }

    [Fact]
    public async Task OneWorkerServesItsQueuesInOrder()
    {
        string[] queues = [.. Enumerable.Range(0, 6).Select(i => $"order-{9 - i}")];
        await using (App producer = await App.StartAsync(cluster.Options))
        {
            foreach (string queue in queues.Reverse())
                producer.Client.Enqueue<Jobs>(queue, jobs => jobs.Say(Key, queue));
        }

        await using App app = await App.StartAsync(services =>
            services
                .AddHangfire(config => config.UseRaftQueueStorage(cluster.Options))
                .AddRaftQueueHangfireServer(options => (options.Queues, options.WorkerCount) = (queues, 1))
        );
        await _trace.WaitForAsync(queues.Length);
        Assert.Equal(string.Join(", ", queues), _trace.ToString());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task SettingsWithoutEffectAreReported()
    {
        await using App app = await App.StartAsync(services =>
            services
                .AddHangfire(config => config.UseRaftQueueStorage(cluster.Options))
                .AddRaftQueueHangfireServer(options => (options.Queues, options.SchedulePollingInterval) = ([Key], TimeSpan.Zero))
        );
        await app.WaitForAsync(app.Client.Enqueue<Jobs>(Key, jobs => jobs.Steered(Key, "keep longer", null!)), "Succeeded");
        foreach (string setting in (string[])["SchedulePollingInterval", "JobExpirationTimeout"])
            Assert.Contains(app.Log.From(LogLevel.Warning), line => line.Text.Contains(setting, StringComparison.Ordinal));
    }

    [Fact]
    public async Task MismatchedServersFailToStart()
    {
        using var memory = new InMemoryStorage();
        var storage = new RaftQueueStorage(cluster.Admin);
        Exception error = Assert.Throws<NotSupportedException>(() => new BackgroundJobServer(storage));
        Assert.Contains("AddRaftQueueHangfireServer", error.Message, StringComparison.Ordinal);
        error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            App.StartAsync(services => services.AddHangfire(config => config.UseStorage(memory)).AddRaftQueueHangfireServer())
        );
        Assert.Contains("UseRaftQueueStorage", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<NotSupportedException>(() =>
            App.StartAsync(services =>
                services
                    .AddHangfire(config => config.UseStorage(storage))
                    .AddSingleton<IBackgroundProcess>(new DelayedJobScheduler())
                    .AddRaftQueueHangfireServer()
            )
        );
    }

    /// <summary>The setup that the migration guide describes for draining, and in reverse for rolling back.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task BothStoragesAreServedInOneProcess(bool isRollback)
    {
        using var memory = new InMemoryStorage();
        var raftQueue = new RaftQueueStorage(cluster.Admin);
        (JobStorage old, JobStorage current) = isRollback ? (raftQueue, memory) : ((JobStorage)memory, (JobStorage)raftQueue);
        var oldClient = new BackgroundJobClient(old);
        string parent = oldClient.Create<Jobs>(jobs => jobs.Say(Key, "old"), new EnqueuedState(Key));
        oldClient.ContinueJobWith<Jobs>(parent, Key, jobs => jobs.Say(Key, "continued"));
        await using App app = await App.StartAsync(services =>
        {
            services.AddHangfire(config => config.UseStorage(current));
            services.AddHangfireServer((_, options) => App.Configure(options, Key), memory);
            services.AddRaftQueueHangfireServer(
                (_, options) =>
                {
                    App.Configure(options, Key);
                    options.Storage = raftQueue;
                }
            );
        });
        await _trace.WaitForAsync(2);
        await app.WaitForAsync(BackgroundJob.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "new")), "Succeeded");
        Assert.Equal("old, continued, new", _trace.ToString());
    }

    [Fact]
    public async Task TheTestQueueRunsHangfireJobsOnItsClock()
    {
        var time = new FakeTimeProvider(new DateTimeOffset(2030, 1, 1, 0, 30, 0, TimeSpan.Zero));
        await using App app = await App.StartAsync(services =>
        {
            services.AddRaftQueue("http://127.0.0.1:1");
            services.AddHangfire((provider, config) => config.UseRaftQueueStorage(provider));
            services.AddRaftQueueHangfireServer();
            services.AddSingleton<TimeProvider>(time).AddTestQueue();
        });
        TestQueue queue = app.Services.GetRequiredService<TestQueue>();
        BackgroundJob.Enqueue<Jobs>(jobs => jobs.Fail(Key, 1, null!));
        BackgroundJob.Schedule<Jobs>(jobs => jobs.Say(Key, "delayed"), TimeSpan.FromMinutes(20));
        RecurringJob.AddOrUpdate<Jobs>("hourly", jobs => jobs.Say(Key, "hourly"), Cron.Hourly());
        Assert.Equal(2, await queue.RunDueJobsAsync());
        foreach (int minutes in (int[])[20, 10])
        {
            time.Advance(TimeSpan.FromMinutes(minutes));
            Assert.Equal(1, await queue.RunDueJobsAsync());
        }

        Assert.Equal("retry 0, retry 1, delayed, hourly", _trace.ToString());

        // As in Hangfire, succeeded jobs expire after a day, and failed jobs never do.
        RecurringJob.RemoveIfExists("hourly");
        string failed = BackgroundJob.Enqueue<Jobs>(jobs => jobs.FailWithoutRetry(Key));
        await queue.RunDueJobsAsync();
        time.Advance(TimeSpan.FromHours(23));
        Assert.Equal(4, queue.Jobs.Count);
        time.Advance(TimeSpan.FromDays(400));
        Assert.Equal(failed, Assert.Single(queue.Jobs).Id);
    }

    public sealed class Mailer
    {
        public MailMessage? Sent { get; private set; }

        [AutomaticRetry(Attempts = 1)]
        public void Send(MailMessage mail) => Sent = mail;
    }
}
