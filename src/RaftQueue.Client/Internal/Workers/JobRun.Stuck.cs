using System.Collections.Concurrent;

namespace RaftQueue.Client;

internal sealed partial class JobRun
{
    public const string StuckCode = "handler_stuck";

    private const int StuckAfterSeconds = 5;

    /// <summary>The runs of this process whose handlers ignore their cancellation.</summary>
    private static readonly ConcurrentDictionary<JobRun, Job> Stuck = new();

    /// <summary>Exists only once the handler has been cancelled.</summary>
    private TaskCompletionSource? _handlerEnded;
    private volatile bool _hasStarted;

    public static Job[] StuckJobsOf(RaftQueueClient client) =>
        [.. Stuck.Where(entry => entry.Key._client == client).Select(entry => entry.Value)];

    public static Job[] StuckJobsOf(WorkerOptions options) =>
        [.. Stuck.Where(entry => ReferenceEquals(entry.Key._options, options)).Select(entry => entry.Value)];

    public void OnStarting() => _hasStarted = true;

    /// <summary>Completes when the handler has ended, or fails with the exception of the error callback.</summary>
    private async Task WatchHandlerAsync()
    {
        _handlerEnded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task ended = _handlerEnded.Task;
        string cause = RunningJob.IsCancelRequested ? "was cancelled" : "timed out or lost its lease";
        await ended.WaitAsync(TimeSpan.FromSeconds(StuckAfterSeconds)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (ended.IsCompleted || !_hasStarted)
            return;
        Job job = Stuck[this] = RunningJob.Job;
        try
        {
            Report(StuckCode, $"is stuck: its handler is still running {StuckAfterSeconds} s after the job {cause}.");
            await ended.ConfigureAwait(false);
        }
        finally
        {
            Stuck.TryRemove(this, out _);
        }

        Report("handler_ended", "is no longer stuck: its handler has ended.");

        void Report(string code, string text) =>
            _options.OnError?.Invoke(new RaftQueueException(code, $"Job {job.Id} in queue {job.Queue} {text}"));
    }
}
