using System.Diagnostics;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Harness;
using RaftQueue.Nemesis;

namespace RaftQueue.Failover;

/// <summary>Runs one scenario on a new cluster, with new processes of the application.</summary>
internal sealed class ScenarioRun : IDisposable
{
    /// <summary>
    /// The time for the remaining work after the last fault: a lease must expire, clients must reconnect, and a customer's round
    /// takes a few seconds.
    /// </summary>
    public const int FinishSeconds = 10 * Queues.LeaseMs / 1_000;

    /// <summary>
    /// A slow machine may need longer for an ordered backlog, so the wait continues while jobs succeed at least this often. The
    /// time is shorter than a lease, so that jobs that advance only when leases expire still fail the run.
    /// </summary>
    private const double MaxDrainPauseSeconds = 0.5 * Queues.LeaseMs / 1_000;

    private readonly Options _options;
    private readonly string _directory;
    private readonly Cluster _cluster;
    private readonly WorkerProcess[] _workers;
    private readonly RaftQueueClient _operator;
    private readonly CancellationTokenSource _abandon = new();
    private readonly CallerLog _callers = new();

    /// <param name="directory">A new directory for the data, events and logs of all processes.</param>
    public ScenarioRun(Options options, string directory)
    {
        (_options, _directory) = (options, directory);
        NodeEndpoints[] endpoints =
        [
            .. Enumerable.Range(options.Port, options.Nodes).Select(port => new NodeEndpoints("127.0.0.1", port, port + 1_000)),
        ];
        _cluster = new Cluster(options.Program, directory, endpoints, $"\"Shards\": {options.Shards},");
        _workers =
        [
            .. Enumerable
                .Range(1, Scenario.Workers)
                .Select(id => new WorkerProcess(StartApplication, EventFile, Path.Combine(directory, $"worker{id}.log"))),
        ];
        _operator = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [.. _cluster.All.Select(node => node.Address)],
                MaxRetryDuration = ProducerProcess.RetryDuration,
            }
        );
    }

    /// <summary>When new leaders took over, after <see cref="RunAsync"/>.</summary>
    public IReadOnlyList<double> NewLeaders { get; private set; } = [];

    /// <summary>The errors that ended a customer's activity, after <see cref="RunAsync"/>.</summary>
    public IReadOnlyList<string> FailedCalls { get; private set; } = [];

    private string EventFile => Path.Combine(_directory, "events.jsonl");

    /// <summary>Runs the scenario, and waits for the remaining work.</summary>
    /// <exception cref="IOException">
    /// A process did not start or stop, exited unexpectedly, or the cluster did not recover.
    /// </exception>
    public async Task<Observations> RunAsync(Scenario scenario)
    {
        _cluster.Start();
        Array.ForEach(_workers, worker => worker.Start());
        using var leaders = new LeaderWatcher(_cluster);
        using var producer = new ProducerProcess(
            StartApplication,
            Path.Combine(_directory, "producer.log"),
            _callers,
            _abandon.Token
        );
        await Queues.ConfigureAsync(_operator.Administration);

        var runner = new FaultRunner(_cluster)
        {
            Workers = _workers,
            BeforeHealingSoleFault = (fault, _) => Hold(fault, producer),
        };
        Task<FaultTimeline> faults = Task.Factory.StartNew(
            () => runner.Run(scenario.Schedule),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        List<Task<string?>> activities =
        [
            .. scenario.Workload.Select((activity, index) => PerformAsync(activity, index + 1, producer, faults)),
        ];
        FaultTimeline timeline = await faults;
        if (scenario.Workload.Any(activity => activity.Kind == ActivityKind.Mailings))
        {
            // The generated faults may stop a worker that has no mailing, so every run ends with a deployment during one.
            var mailing = new Activity(ActivityKind.Mailings, Jobs: 1);
            activities.Add(PerformAsync(mailing, number: 0, producer, faults));
            RestartWorkersDuring($"{Activity.NameOf(mailing.Kind)}-0/1");
        }

        Task<string?[]> customers = Task.WhenAll(activities);
        double healed = Clock.Now;
        Clock.Until(() => customers.IsCompleted, FinishSeconds);
        await _abandon.CancelAsync();
        FailedCalls = [.. (await customers).OfType<string>()];
        IReadOnlyList<StoredJob> stored = await AwaitRemainingJobsAsync(healed);

        runner.RequireRunning();
        Array.ForEach(_workers, worker => worker.Dispose());
        NewLeaders = leaders.NewLeaders;
        return new Observations(_callers, HandlerRun.Parse(File.ReadLines(EventFile)), stored, timeline);
    }

    public void Dispose()
    {
        _abandon.Cancel();
        _abandon.Dispose();
        _operator.Dispose();
        Array.ForEach(_workers, worker => worker.Dispose());
        _cluster.Dispose();
    }

    /// <summary>
    /// Keeps a fault of one node in effect while calls wait, so that its end cannot hide a majority that does not serve. Short
    /// faults end on time, so that some still heal during an election. The checker reports a wait that is too long.
    /// </summary>
    private static void Hold(InjectedFault fault, ProducerProcess producer)
    {
        if (fault is { Hit.Count: 1, Fault.DurationMs: >= 1_000 })
            _ = producer.CallsInFlight.Wait(TimeSpan.FromSeconds(ClusterCheckers.MaxWaitSeconds));
    }

    /// <summary>Stops all workers gracefully once the job with this name has started, and starts them again.</summary>
    private void RestartWorkersDuring(string name)
    {
        // The checkers report a job that never starts.
        _ = Clock.Until(
            () => File.ReadLines(EventFile).Any(line => line.Contains($"\"{name}\"", StringComparison.Ordinal)),
            FinishSeconds
        );
        Array.ForEach(_workers, worker => worker.Send(Signals.Terminate));
        foreach (WorkerProcess worker in _workers)
        {
            // The signal itself ends a process that has only just started.
            if (worker.WaitForExit() is not (0 or 128 + Signals.Terminate) and var code)
                throw new IOException($"A worker exited with code {code} when it was asked to stop; see {worker.LogFile}.");
        }

        Array.ForEach(_workers, worker => worker.Start());
    }

    /// <summary>Returns the error that ended the activity, or null.</summary>
    private async Task<string?> PerformAsync(Activity activity, int number, ProducerProcess producer, Task faults)
    {
        string name = $"{Activity.NameOf(activity.Kind)}-{number}";
        try
        {
            await new Customer(name, activity, producer, _operator, _callers, _abandon.Token).RunAsync(faults);
            return null;
        }
        catch (OperationCanceledException)
        {
            return $"{name} was still waiting {FinishSeconds} s after the last fault was healed.";
        }
        catch (Exception exception) when (exception is IOException or RaftQueueException)
        {
            return $"{name}: {exception.Message}";
        }
    }

    /// <summary>Lists all jobs until they have succeeded, including follow-up jobs that were in flight between shards.</summary>
    private async Task<IReadOnlyList<StoredJob>> AwaitRemainingJobsAsync(double healed)
    {
        int expected = _callers.Jobs.DistinctBy(job => job.Id).Sum(job => job.Script.Then is null ? 1 : 2);
        (int succeeded, double progressedAt) = (0, healed);
        while (true)
        {
            var jobs = new List<StoredJob>();
            foreach (string queue in Queues.All)
            {
                await foreach (JobInfo job in _operator.Administration.ListJobsAsync(new JobFilter { Queue = queue }))
                    jobs.Add(new StoredJob(job.Id, job.State.ToString().ToLowerInvariant(), job.Result?.To<JobResult>()));
            }

            if (jobs.Count(job => job.HasSucceeded) is var count && count > succeeded)
                (succeeded, progressedAt) = (count, Clock.Now);
            bool isDone = jobs.Count >= expected && jobs.TrueForAll(job => job.HasSucceeded);
            bool isDraining = MachineStalls.RunningSeconds(progressedAt, Clock.Now) <= MaxDrainPauseSeconds;
            if (isDone || (!isDraining && MachineStalls.RunningSeconds(healed, Clock.Now) > FinishSeconds))
                return jobs;
            await Task.Delay(TimeSpan.FromMilliseconds(500));
        }
    }

    private Process StartApplication(string redirections, string[] arguments)
    {
        // Because of exec, signals go directly to the application. Each process prefers another node.
        var start = new ProcessStartInfo(
            "/bin/sh",
            ["-c", $"exec {_options.Application} \"$@\" {redirections}", "sh", .. arguments]
        )
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };
        string[] servers = [.. _cluster.All.Select(node => node.Endpoints!.Http)];
        Random.Shared.Shuffle(servers);
        start.Environment["RAFTQUEUE_SERVER"] = string.Join(',', servers);
        return Process.Start(start)!;
    }
}
