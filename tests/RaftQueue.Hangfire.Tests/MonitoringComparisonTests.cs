using Hangfire.InMemory;
using Hangfire.States;
using Hangfire.Storage;
using Hangfire.Storage.Monitoring;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Brings jobs into every state on Hangfire.InMemory and on RaftQueue, and compares the answers.</summary>
[Collection(HangfireCollection.Name)]
public sealed class MonitoringComparisonTests : IAsyncLifetime
{
    private static readonly string Even = ContinuationTests.NewQueueIn(shard: 0);
    private static readonly string Odd = ContinuationTests.NewQueueIn(shard: 1);

    // The shared cluster has the jobs and schedules of other tests.
    private readonly Cluster _cluster = new();

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task AnswersMatchThoseOfHangfireInMemory()
    {
        var foreign = new NewJob { Payload = JsonText.Parse("""{"parameterTypes":[]}""") };
        await _cluster.Admin.EnqueueAsync("foreign", foreign);
        await _cluster.Admin.EnqueueAsync("foreign", foreign with { Delay = TimeSpan.FromHours(1) });
        await _cluster.Admin.CancelAsync((await _cluster.Admin.EnqueueAsync("foreign", new NewJob())).Id);

        using var memory = new InMemoryStorage();
        List<string> expected = await RunAsync(services =>
            services.AddHangfire(config => config.UseStorage(memory)).AddHangfireServer(Configure)
        );
        List<string> actual = await RunAsync(services =>
            services.AddHangfire(config => config.UseRaftQueueStorage(_cluster.Options)).AddRaftQueueHangfireServer(Configure)
        );
        Assert.True(
            expected.SequenceEqual(actual),
            $"Hangfire:\n{string.Join('\n', expected.Except(actual))}\nRaftQueue:\n{string.Join('\n', actual.Except(expected))}"
        );
    }

    private static void Configure(BackgroundJobServerOptions options) => App.Configure(options, Even, Odd);

    private static async Task<List<string>> RunAsync(Action<IServiceCollection> startup)
    {
        await using App app = await App.StartAsync(startup);
        var run = new Run(app);
        await run.CreateWaitingJobsAsync();
        await run.CreateStartedJobsAsync();
        run.Record();
        await run.ChangeListedJobsAsync();
        run.Record();
        return run.Lines;
    }

    private sealed class Run(App app)
    {
        private readonly Dictionary<string, string> _names = [];
        private readonly Trace _trace = new();
        private readonly JobStorageMonitor _monitor = (JobStorageMonitor)app.Storage.GetMonitoringApi();

        public List<string> Lines { get; } = [];

        private string Key => _trace.Key;

        private IBackgroundJobClient Client => app.Client;

        public async Task CreateWaitingJobsAsync()
        {
            foreach ((string queue, int hours) in new[] { ("idle", 5), (Odd, 3), (Even, 4), (Odd, 2) })
                await AddAsync(
                    "Scheduled",
                    Client.Schedule<Jobs>(queue, jobs => jobs.Say(Key, "later"), TimeSpan.FromHours(hours))
                );
            for (int i = 0; i < 6; i++)
                await AddAsync("Enqueued", Client.Enqueue<Jobs>("idle", jobs => jobs.Say(Key, $"{i}")));
            app.Recurring.AddOrUpdate<Jobs>("leap", "idle", jobs => jobs.Say(Key, "recurring"), "0 0 29 2 *");
            await AddAsync("Enqueued", app.Recurring.TriggerJob("leap"));
            await AddAsync("Enqueued", Client.Enqueue("idle", () => Unloadable.Take(new Unloadable(1))));
        }

        public async Task CreateStartedJobsAsync()
        {
            foreach ((string queue, string other) in new[] { (Odd, Even), (Even, Odd) })
            {
                string running = Client.Enqueue<Jobs>(queue, jobs => jobs.WaitAsync(Key, null!, default));
                await Eventually.TrueAsync(() => app.Read(each => each.GetJobParameter(running, "Starts")) == "1");
                await AddAsync("Processing", running);
                await ContinueAsync(running, other);
                await AddAsync("Succeeded", Client.Enqueue<Jobs>(queue, jobs => jobs.Produce(3)));
                await AddAsync("Scheduled", Client.Enqueue<Jobs>(queue, jobs => jobs.FailForAnHour(Key)));
                await AddAsync("Deleted", Client.Enqueue<Jobs>(queue, jobs => jobs.FailAndDelete(Key)));
                string failed = await AddAsync("Failed", Client.Enqueue<Jobs>(queue, jobs => jobs.FailWithoutRetry(Key)));
                await ContinueAsync(await ContinueAsync(failed, other), queue);
                string polling = await ContinueAsync(failed, other, JobContinuationOptions.OnAnyFinishedState);
                if (app.Storage is RaftQueueStorage storage)
                    await Eventually.TrueAsync(() => TryPostponeAsync(storage.Client, polling));
            }
        }

        /// <summary>Changes old jobs, so that the order of creation is no longer that of their state changes.</summary>
        public async Task ChangeListedJobsAsync()
        {
            string[] scheduled = [.. _monitor.ScheduledJobs(0, int.MaxValue).Select(each => each.Key)];
            Assert.True(Client.Requeue(scheduled[0]));
            Assert.True(Client.Requeue(scheduled[1]));
            await app.WaitForAsync(scheduled[1], "Succeeded");
            string child = await ContinueAsync(scheduled[2], Odd);
            Assert.True(Client.Delete(child));
            await Task.Delay(20);
            Assert.True(Client.Delete(scheduled[2]));
        }

        public void Record()
        {
            Record(
                (from, count) => _monitor.EnqueuedJobs("idle", from, count),
                each =>
                    (Call(each.Job), each.InEnqueuedState, each.State, each.LoadException?.GetType(), each.InvocationData.Method)
            );
            Record(_monitor.ScheduledJobs, each =>
                (Call(each.Job), each.InScheduledState, Math.Round((each.EnqueueAt - each.ScheduledAt!.Value).TotalHours))
            );
            Record(_monitor.ProcessingJobs, each =>
                (Call(each.Job), each.InProcessingState, each.ServerId is null, each.StartedAt?.Kind)
            );
            Record(_monitor.SucceededJobs, each =>
                (
                    Call(each.Job),
                    each.InSucceededState,
                    each.Result,
                    each.TotalDuration is null,
                    string.Join(' ', each.StateData.Keys.Order())
                )
            );
            Record(_monitor.FailedJobs, each => (Call(each.Job), each.InFailedState, each.ExceptionType, each.ExceptionMessage));
            Record(_monitor.DeletedJobs, each => (Call(each.Job), each.InDeletedState, each.DeletedAt?.Kind));
            Record(_monitor.AwaitingJobs, each =>
                (each.InAwaitingState, each.ParentStateName, _names[each.StateData["ParentId"]])
            );
            Record((from, count) => _monitor.FetchedJobs(Even, from, count), each => each.State);

            // RaftQueue counts the two OnAnyFinishedState continuations of failed jobs as scheduled.
            int polling = app.Storage is RaftQueueStorage ? 2 : 0;
            Add(
                "waiting",
                (_monitor.EnqueuedCount("idle"), _monitor.ScheduledCount() - polling, _monitor.AwaitingCount() + polling)
            );
            Add("running", (_monitor.EnqueuedCount(Even), _monitor.FetchedCount(Even), _monitor.ProcessingCount()));
            Add("finished", (_monitor.SucceededListCount(), _monitor.FailedCount(), _monitor.DeletedListCount()));
            Add("unknown", (_monitor.EnqueuedCount("unknown"), _monitor.JobDetails("no such/id"), _monitor.JobDetails("")));
            StatisticsDto all = _monitor.GetStatistics();
            Add(
                "states",
                (
                    all.Enqueued,
                    all.Scheduled - polling,
                    all.Processing,
                    all.Awaiting + polling,
                    all.Succeeded,
                    all.Failed,
                    all.Deleted
                )
            );
            Add("statistics", (all.Retries, all.Recurring, all.Queues, all.Servers));
            foreach (QueueWithTopEnqueuedJobsDto queue in _monitor.Queues())
            {
                Add(queue.Name, (queue.Length, queue.Fetched));
                Assert.Equal(NamesOf(_monitor.EnqueuedJobs(queue.Name, 0, 5)), NamesOf(queue.FirstJobs));
            }

            foreach ((string id, string name) in _names)
            {
                JobDetailsDto job = _monitor.JobDetails(id);
                Add(name, (Call(job.Job), job.LoadException is null, job.ExpireAt is null, job.History[0].StateName));
                Add(name, string.Join(' ', job.Properties.Where(each => each.Key is "RetryCount" or "RecurringJobId")));
                bool isComplete = name.Split('-')[0] is "Enqueued" or "Processing" or "Succeeded" or "Failed";
                IEnumerable<string> history = job.History.Select(each => each.StateName);
                Add(name, string.Join(' ', history.Where(state => isComplete || state is "Processing" or "Failed")));
            }
        }

        /// <summary>Keeps a continuation from checking its parent, which would change its state between two counts.</summary>
        private static async Task<bool> TryPostponeAsync(RaftQueueClient client, string id)
        {
            try
            {
                return await client.ChangeAsync(id, new() { Delay = TimeSpan.FromHours(1) }) is { State: JobState.Scheduled };
            }
            catch (RaftQueueException exception) when (exception.Code == "wrong_state")
            {
                return false;
            }
        }

        /// <summary>Gives a list of Hangfire.InMemory the order that RaftQueue promises.</summary>
        private Func<int, int, JobList<T>> ByCreation<T>(Func<int, int, JobList<T>> list)
        {
            if (app.Storage is RaftQueueStorage)
                return list;
            List<string> created = [.. _names.Keys];
            if (typeof(T).Name is nameof(SucceededJobDto) or nameof(FailedJobDto) or nameof(DeletedJobDto))
                created.Reverse();
            return (from, count) => new(list(0, int.MaxValue).OrderBy(each => created.IndexOf(each.Key)).Skip(from).Take(count));
        }

        private void Record<T>(Func<int, int, JobList<T>> list, Func<T, object> describe)
        {
            list = ByCreation(list);
            foreach ((string id, T job) in list(0, int.MaxValue))
                Add($"{typeof(T).Name} {_names[id]}", describe(job));
            foreach ((int from, int count) in new[] { (0, 100), (0, 0), (0, 1), (1, 2), (3, 100), (100, 1) })
                Add($"{typeof(T).Name} {from}+{count}", NamesOf(list(from, count)));
        }

        private void Add(string label, object value) =>
            Lines.Add($"{label}: {value}".Replace(Key, "key", StringComparison.Ordinal));

        private static string Call(global::Hangfire.Common.Job? job) => $"{job}({string.Join(' ', job?.Args ?? [])})";

        private string NamesOf<T>(JobList<T> jobs) => string.Join(' ', jobs.Select(each => _names[each.Key]));

        private Task<string> ContinueAsync(
            string parent,
            string queue,
            JobContinuationOptions options = JobContinuationOptions.OnlyOnSucceededState
        ) =>
            AddAsync(
                "Awaiting",
                Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Say(Key, "next"), new EnqueuedState(queue), options)
            );

        private async Task<string> AddAsync(string state, string id)
        {
            _names[id] = $"{state}-{_names.Count}";
            await Eventually.TrueAsync(
                () =>
                    _monitor.JobDetails(id) is { } job
                    && job.History[0].StateName == state
                    && (state != "Deleted" || job.ExpireAt is not null),
                _names[id]
            );

            // Jobs of different shards have no order within one tick of the clock.
            await Task.Delay(20);
            return id;
        }
    }

    /// <summary>An argument that can be serialized, but has no constructor that the deserializer can choose.</summary>
    public sealed class Unloadable
    {
        internal Unloadable(int number) => Number = number;

        public int Number { get; }

        public static int Take(Unloadable value) => value.Number;
    }
}
