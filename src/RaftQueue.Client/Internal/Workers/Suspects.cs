namespace RaftQueue.Client;

/// <summary>
/// Lets the workers of a process run one suspect at a time, so that a crash is charged to no other suspect. A suspect is a job
/// that may have killed its last two processes. Thread-safe.
/// </summary>
internal static class Suspects
{
    private const string Reason = "The job's last two leases expired, and this process is already running another such job.";

    private static readonly object Gate = new();
    private static volatile JobRun? _current;

    /// <summary>An attempt that exceeds its timeout is <c>failed</c>, not <c>expired</c>.</summary>
    public static bool Includes(JobInfo job) =>
        job.Failures >= 2
        && job.Attempts.Where(attempt => attempt.Outcome is not ("running" or "released")).ToArray()
            is [.., { Outcome: "expired" }, { Outcome: "expired" }];

    /// <summary>The jitter keeps suspects from returning together.</summary>
    public static Release ReleaseOf(JobRun run) =>
        new(run.RunningJob.Token) { Delay = TimeSpan.FromMilliseconds(Random.Shared.Next(1000, 2000)), Reason = Reason };

    public static bool TryBegin(JobRun run)
    {
        lock (Gate)
            return (_current ??= run) == run;
    }

    /// <summary>Must follow the report of the outcome, which the crash of the next suspect would lose.</summary>
    public static void End(JobRun run)
    {
        if (_current != run)
            return;
        lock (Gate)
        {
            _current = null;
            Monitor.PulseAll(Gate);
        }
    }

    public static void WaitForEnd(JobRun run, TimeSpan timeout)
    {
        lock (Gate)
        {
            if (_current == run)
                Monitor.Wait(Gate, timeout);
        }
    }
}
