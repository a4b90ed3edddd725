using System.Globalization;
using System.Text.Json.Nodes;
using Hangfire.Common;
using Hangfire.InMemory;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Models;
using RaftQueue.Testing;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Tests recurring jobs on the test queue, whose clock they control.</summary>
[Collection(HangfireCollection.Name)]
public sealed class RecurringTests : IAsyncLifetime
{
    private static readonly string[] Expressions =
    [
        "0 0 1-7 * 1",
        "0 9 13 * FRI",
        "0 0 L * *",
        "0 0 L-2 * *",
        "0 6 LW * *",
        "0 6 15W * *",
        "0 6 1W * *",
        "0 6 * * 5L",
        "0 6 * * 1#2",
        "0 6 ? * MON-FRI",
        "0 6 * * FRI-MON",
        "0 6 28-2 * *",
        "0 6 1 NOV-FEB *",
        "0 6 * * 7",
        "0 6 */10 * */2",
        "0 12 29 2 *",
        "0/15 * * * *",
        "5/20 22-2 * * *",
        "0 22-4/3 * * *",
        "*/20 * * * * *",
        "15 30 4 * * *",
        "30 * * * *",
        "0 * * * *",
        "0 */2 * * *",
        "30 2 * * *",
        "30 1 * * *",
        "0 0 * * *",
        "0,30 2 * * *",
        "*/30 2 * * *",
        "30 1-3 * * *",
        "30 1,2,3 * * *",
        "@every_second",
        "@every_minute",
        "@hourly",
        "@daily",
        "@midnight",
        "@weekly",
        "@monthly",
        "@yearly",
        "@annually",
    ];

    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2030, 1, 1, 0, 0, 30, TimeSpan.Zero));
    private readonly Trace _trace = new();
    private App _app = null!;

    private string Key => _trace.Key;

    private TestQueue Queue => _app.Services.GetRequiredService<TestQueue>();

    public async Task InitializeAsync() =>
        _app = await App.StartAsync(services =>
            services
                .AddHangfire((provider, config) => config.UseRaftQueueStorage(provider))
                .AddRaftQueueHangfireServer()
                .AddSingleton<TimeProvider>(_time)
                .AddTestQueue()
        );

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Fact]
    public async Task AddOrUpdateAtEachStartNeitherRepeatsNorSkipsARun()
    {
        for (int halfHours = 1; halfHours <= 4; halfHours++)
        {
            RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Parameter(Key, "Time", null!), Cron.Hourly());
            await Queue.RunDueJobsAsync();
            _time.Advance(TimeSpan.FromMinutes(30));
        }

        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Parameter(Key, "Time", null!), Cron.Hourly());
        await Queue.RunDueJobsAsync();
        long midnight = new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeSeconds();
        Assert.Equal($"{midnight + 3600}, {midnight + 7200}", _trace.ToString());
    }

    [Fact]
    public async Task ARunThatIsMovedAwayAndBackKeepsItsTime()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Parameter(Key, "Time", null!), Cron.Hourly());
        _time.Advance(TimeSpan.FromMinutes(90));
        foreach ((string from, string to) in new[] { ("default", "parked"), ("parked", "default") })
            await Queue.Client.Administration.ChangeJobsAsync(
                new() { Queue = from },
                BulkAction.Move,
                new() { Destination = to }
            );
        await Queue.RunDueJobsAsync();
        Assert.Equal($"{new DateTimeOffset(2030, 1, 1, 1, 0, 0, TimeSpan.Zero).ToUnixTimeSeconds()}", _trace.ToString());
    }

    [Fact]
    public async Task AddOrUpdateKeepsAnOperatorsPause()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, "old"), Cron.Hourly());
        await Queue.Client.Administration.PauseScheduleAsync("hangfire:report");
        using (IStorageConnection connection = JobStorage.Current.GetConnection())
            Assert.Null(connection.GetRecurringJobs().Single().NextExecution);
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, "new"), Cron.Hourly());
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(0, await Queue.RunDueJobsAsync());
        await Queue.Client.Administration.ResumeScheduleAsync("hangfire:report");
        _time.Advance(TimeSpan.FromHours(1));
        await Queue.RunDueJobsAsync();
        Assert.Equal("new", _trace.ToString());
    }

    [Fact]
    public async Task AddOrUpdateKeepsAnOperatorsStartAndEnd()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, "old"), Cron.Hourly());
        DateTimeOffset now = _time.GetUtcNow();
        await ChangeAsync(schedule => schedule with { StartAt = now.AddHours(1), EndAt = now.AddHours(2) });
        for (int hour = 0; hour < 4; hour++)
        {
            RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, $"{hour}"), Cron.Hourly());
            _time.Advance(TimeSpan.FromHours(1));
            await Queue.RunDueJobsAsync();
        }

        Assert.Equal("1", _trace.ToString());
        using IStorageConnection connection = JobStorage.Current.GetConnection();
        Assert.True(connection.GetRecurringJobs() is [{ Cron: "0 * * * *", NextExecution: null }]);
    }

    [Fact]
    public async Task AnOperatorsStartDoesNotFireAJobThatNeverRuns()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, ""), Cron.Hourly());
        await ChangeAsync(schedule => schedule with { StartAt = _time.GetUtcNow().AddHours(1) });
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, ""), Cron.Never());
        _time.Advance(TimeSpan.FromHours(2));
        Assert.Equal(0, await Queue.RunDueJobsAsync());
    }

    [Fact]
    public async Task AMonthlyScheduleIsListedAndTriggeredUntilAddOrUpdateReplacesItsTiming()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, "report"), Cron.Hourly());
        DateTimeOffset start = _time.GetUtcNow().AddDays(1);
        await ChangeAsync(schedule => schedule with { Cron = null, DayMatch = null, EveryMonths = 1, StartAt = start });
        using (IStorageConnection connection = JobStorage.Current.GetConnection())
            Assert.Equal("report", Assert.Single(connection.GetRecurringJobs()).Id);
        RecurringJob.TriggerJob("report");
        Assert.Equal(1, await Queue.RunDueJobsAsync());

        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, "report"), Cron.Hourly());
        Assert.True(await Queue.Client.GetScheduleAsync("hangfire:report") is { Cron: "0 * * * *", EveryMonths: null });
    }

    [Theory]
    [InlineData(MisfireHandlingMode.Relaxed, MissedRuns.One, 1)]
    [InlineData(MisfireHandlingMode.Ignorable, MissedRuns.Skip, 1)]
    [InlineData(MisfireHandlingMode.Strict, MissedRuns.All, 3)]
    public async Task RunsThatFireWhileTheApplicationIsDownFollowTheMisfireMode(
        MisfireHandlingMode mode,
        MissedRuns missed,
        int runs
    )
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, ""), Cron.Hourly(), new() { MisfireHandling = mode });
        for (int hour = 0; hour < 3; hour++)
        {
            _time.Advance(TimeSpan.FromHours(1));
            Assert.Equal(missed, (await Queue.Client.Administration.GetScheduleAsync("hangfire:report"))!.Missed);
        }

        Assert.Equal(runs, await Queue.RunDueJobsAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AWaitingRunKeepsItsPlaceInTheQueue(bool wasStoredWithReplace)
    {
        if (wasStoredWithReplace)
        {
            RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, "report"), Cron.Minutely());
            ScheduleInfo stored = (await Queue.Client.Administration.GetScheduleAsync("hangfire:report"))!;
            var job = new NewJob
            {
                Payload = JsonText.Parse(JsonNode.Parse(stored.Job!.Value.Text)!["payload"]!.ToJsonString()),
                Unique = new(stored.Name) { Until = UniqueUntil.Leased, OnConflict = UniqueConflict.Replace },
            };
            await Queue.Client.PutScheduleAsync(stored.Name, new(stored.Queue) { Cron = stored.Cron, Job = job });
        }

        for (int minute = 1; minute <= 3; minute++)
        {
            RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, "report"), Cron.Minutely());
            _time.Advance(TimeSpan.FromMinutes(1));
            BackgroundJob.Enqueue<Jobs>(jobs => jobs.Say(Key, $"{minute}"));
        }

        await Queue.RunDueJobsAsync();
        Assert.Equal("report, 1, 2, 3", _trace.ToString());
    }

    [Fact]
    public async Task AWaitingRunAbsorbsNeitherAChangedJobNorATrigger()
    {
        foreach (string argument in (string[])["old", "old", "new", "new"])
        {
            RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, argument), Cron.Minutely());
            _time.Advance(TimeSpan.FromMinutes(1));
        }

        RecurringJob.TriggerJob("report");
        await Queue.RunDueJobsAsync();
        Assert.Equal("old, new, new", _trace.ToString());
    }

    [Fact]
    public async Task AFilterThatPostponesJobsDoesNotHideTheirQueue()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.InOfficeHours(Key), Cron.Hourly());
        BackgroundJob.Schedule<Jobs>(jobs => jobs.InOfficeHours(Key), TimeSpan.FromHours(1));
        Assert.Equal("critical", (await Queue.Client.Administration.GetScheduleAsync("hangfire:report"))!.Queue);
        Assert.Equal("critical", Assert.Single(Queue.Jobs).Queue);
    }

    [Fact]
    public async Task StateFiltersSeeARunEnterItsFirstState()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Transitions(Key, false), Cron.Hourly());
        _time.Advance(TimeSpan.FromHours(1));
        await Queue.RunDueJobsAsync();
        Assert.Equal(">Enqueued, Enqueued>Processing, Processing>Succeeded", _trace.ToString());
    }

    [Fact]
    public async Task AFailedRunIsRetriedWhileTheNextOneWaits()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.FailWithoutRetry(Key), Cron.Hourly());
        _time.Advance(TimeSpan.FromHours(1));
        await Queue.RunDueJobsAsync();
        _time.Advance(TimeSpan.FromHours(1));
        Assert.True(BackgroundJob.Requeue(Queue.Jobs[0].Id));
        Assert.Equal(2, await Queue.RunDueJobsAsync());
    }

    [Fact]
    public async Task AClientFilterThatCancelsARunDeletesItsJob()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Steered(Key, "cancel creation", null!), Cron.Hourly());
        _time.Advance(TimeSpan.FromHours(1));
        await Queue.RunDueJobsAsync();
        Assert.Equal((JobState.Cancelled, 0), (Assert.Single(Queue.Jobs).State, _trace.Count));
    }

    [Fact]
    public async Task ARunFailsIfItsFilterReliesOnACustomFieldOfTheRecurringJob()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Steered(Key, "skip if running", null!), Cron.Hourly());
        _time.Advance(TimeSpan.FromHours(1));
        await Queue.RunDueJobsAsync();
        Assert.Equal((JobState.Dead, 0), (Assert.Single(Queue.Jobs).State, _trace.Count));
        Assert.Contains("[DisableConcurrentExecution]", Queue.Jobs[0].Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ARunThatNoWorkerCanLoadIsDeadAfterAnHour()
    {
        RecurringJob.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, ""), Cron.Daily());
        _time.Advance(TimeSpan.FromDays(1));
        Client.JobInfo job = Assert.Single(Queue.Jobs);
        string payload = job.Payload!.Value.Text.Replace("\"Say\"", "\"Removed\"", StringComparison.Ordinal);
        await Queue.Client.ChangeAsync(job.Id, new JobChange { Payload = JsonText.Parse(payload) });
        Assert.Equal(JobState.Scheduled, await AttemptAsync());
        _time.Advance(TimeSpan.FromMinutes(61));
        Assert.Equal(JobState.Ready, Queue.Jobs[0].State);
        Assert.Equal(JobState.Dead, await AttemptAsync());
        Assert.Contains("recurring job report", Queue.Jobs[0].Error, StringComparison.Ordinal);

        // The test queue runs only jobs that can be loaded. This server stops before the clock moves past its timeouts.
        async Task<JobState> AttemptAsync()
        {
            await using App server = await App.StartAsync(services =>
                services
                    .AddHangfire(config => config.UseStorage(new RaftQueueStorage(Queue.Client)))
                    .AddRaftQueueHangfireServer(options => App.Configure(options, "default"))
            );
            await Eventually.TrueAsync(() => Queue.Jobs[0].State is JobState.Scheduled or JobState.Dead);
            return Queue.Jobs[0].State;
        }
    }

    [Theory]
    [InlineData("UTC", "2030-01-31T23:10:10Z")]
    [InlineData("Asia/Kathmandu", "2030-05-30T12:00:00Z")]
    [InlineData("W. Europe Standard Time", "2030-07-01T00:00:00Z")]
    // Hangfire adds a run right after a skipped hour, even if the expression runs every hour or every few hours.
    [InlineData("Europe/Berlin", "2030-03-30T23:50:00Z", "30 * * * *", "0 */2 * * *")]
    // Hangfire runs in both passes of a repeated hour if the minute or hour field has a range or a step.
    [InlineData("Europe/Berlin", "2030-10-26T23:50:00Z", "5/20 22-2 * * *", "*/30 2 * * *", "30 1-3 * * *")]
    [InlineData("America/New_York", "2030-11-03T04:50:00Z", "5/20 22-2 * * *", "0 22-4/3 * * *", "30 1-3 * * *")]
    [Trait("Category", "Long")]
    public async Task OccurrencesEqualHangfires(string zone, string now, params string[] withFewerRuns)
    {
        _time.SetUtcNow(DateTimeOffset.Parse(now, CultureInfo.InvariantCulture));

        // A Windows name can be resolved here only with ICU, so it is given the rules of its IANA equivalent.
        TimeZoneInfo rules = TimeZoneInfo.FindSystemTimeZoneById(
            zone.StartsWith("W. ", StringComparison.Ordinal) ? "Europe/Berlin" : zone
        );
        var options = new RecurringJobOptions
        {
            TimeZone = TimeZoneInfo.CreateCustomTimeZone(zone, rules.BaseUtcOffset, zone, zone),
        };
        var resolver = new FixedZone(rules);
        var manager = new RecurringJobManager(_app.Storage, JobFilterProviders.Providers, resolver);
        using var memory = new InMemoryStorage();
        List<string> different = [];
        foreach (string cron in Expressions)
        {
            manager.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, ""), cron, options);
            IReadOnlyList<DateTimeOffset> actual = (
                await Queue.Client.Administration.GetScheduleAsync("hangfire:report")
            )!.NextRuns;
            List<DateTimeOffset> expected = [];
            while (expected.Count < 5)
                expected.Add(HangfiresNext(memory, cron, resolver, expected.Count == 0 ? _time.GetUtcNow() : expected[^1]));
            Assert.Empty(actual.Where(run => run <= expected[^1]).Except(expected));
            if (!expected.SequenceEqual(actual))
                different.Add(cron);
        }

        Assert.Equal(withFewerRuns, different);
    }

    /// <summary>Hangfire computes the first occurrence of a new recurring job from one second before the current time.</summary>
    private DateTimeOffset HangfiresNext(JobStorage storage, string cron, FixedZone zone, DateTimeOffset after)
    {
        var manager = new RecurringJobManager(storage, JobFilterProviders.Providers, zone, () => after.UtcDateTime.AddSeconds(1));
        manager.RemoveIfExists("report");
        manager.AddOrUpdate<Jobs>("report", jobs => jobs.Say(Key, ""), cron);
        using IStorageConnection connection = storage.GetConnection();
        return connection.GetRecurringJobs().Single().NextExecution!.Value;
    }

    private sealed class FixedZone(TimeZoneInfo zone) : ITimeZoneResolver
    {
        public TimeZoneInfo GetTimeZoneById(string timeZoneId) => zone;
    }

    private async Task ChangeAsync(Func<NewSchedule, NewSchedule> change)
    {
        ScheduleInfo stored = (await Queue.Client.GetScheduleAsync("hangfire:report"))!;
        await Queue.Client.PutScheduleAsync(stored.Name, change(stored.ToNewSchedule()));
    }
}
