using System.Diagnostics.CodeAnalysis;
using RaftQueue.Client;
using RaftQueue.Client.Models;
using RaftQueue.Client.Workers;

namespace RaftQueue.Testing;

/// <summary>Takes the worker's place in the run of a <see cref="TestJobContext"/>.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The client never connects, and the token sources have no timers.")]
internal sealed class LocalRun : IRunOwner
{
    private readonly CancellationTokenSource _cancelled = new();
    private readonly CancellationTokenSource _stopping = new();

    public LocalRun(TestJobOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Attempt, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxAttempts, 1);
        Client = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [new Uri(InProcessNode.Address)],
                JsonSerializerOptions = options.JsonSerializerOptions,
            }
        );
        DateTimeOffset now = DateTimeOffset.UtcNow;
        var job = new JobInfo
        {
            Id = options.Id,
            Queue = options.Queue,
            Type = options.Type,
            State = JobState.Leased,
            Attempt = options.Attempt,
            MaxAttempts = options.MaxAttempts,
            Failures = options.Attempt - 1,
            Runs = options.Runs,
            Priority = options.Priority,
            Group = options.Group,
            UniqueKey = options.UniqueKey,
            Tags = options.Tags,
            Headers = options.Headers,
            CreatedAt = now,
            RunAt = now,
            StartedAt = now,
            ScheduledFor = options.ScheduledFor,
            Dependencies = options.Dependencies,
            ResumeState = options.ResumeState,
            Lease = new LeaseInfo { Token = "test", Fence = options.Fence },
        };
        RunningJob = new RunningJob(job, job.Lease.Token) { Owner = this, Stopping = _stopping.Token };
    }

    public RunningJob RunningJob { get; }

    public RaftQueueClient Client { get; }

    public CancellationToken HandlerToken => _cancelled.Token;

    public bool HasCluster => false;

    public long ClusterTimeMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public List<ListedMessage> Messages { get; } = [];

    public Task<IReadOnlyList<ListedMessage>> ReadMessagesAsync(string name, int from) =>
        Task.FromResult<IReadOnlyList<ListedMessage>>(Messages.FindAll(message => message.Name == name && message.Index >= from));

    public void Cancel()
    {
        RunningJob.RequestCancel();
        _cancelled.Cancel();
    }

    public void Stop() => _stopping.Cancel();

    /// <summary>Leaves the state unsent, where the test reads it.</summary>
    public Task StoreStateAsync() => Task.CompletedTask;

    /// <summary>Does nothing, because a test has no error callback. The job's log has the same information.</summary>
    public void Report(string code, string text) { }

    /// <summary>Does nothing, because a test has no health check.</summary>
    public Task WatchAsync(Task ended, string subject, string cause, TimeSpan? stepTimeout) => Task.CompletedTask;
}
