using Hangfire.States;
using Hangfire.Storage;
using Hangfire.Storage.Monitoring;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Hangfire;

/// <summary>A Hangfire job as the monitoring API presents it. Its method is loaded only if the job is returned.</summary>
internal sealed class MonitoredJob(JobInfo job, JobPayload payload, string state)
{
    public JobInfo Job => job;

    /// <summary>The name of the job's state in Hangfire.</summary>
    public string State => state;

    /// <summary>When the job entered its state. The time of a reschedule or of a request to stop is unknown.</summary>
    public DateTime Since =>
        (
            state switch
            {
                "Enqueued" => job.RunAt,
                "Scheduled" => StoredJob.ScheduledAt(job),
                "Awaiting" => job.CreatedAt,
                "Processing" => job.StartedAt,
                _ => job.FinishedAt ?? job.StartedAt,
            } ?? job.CreatedAt
        ).UtcDateTime;

    private JobData Data => field ??= StoredJob.DataOf(job, payload);

    private IDictionary<string, string> Fields => field ??= StoredJob.StateOf(job, state).Data;

    public EnqueuedJobDto ToEnqueued() =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            StateData = Fields,
            State = state,
            EnqueuedAt = Since,
        };

    public ScheduledJobDto ToScheduled() =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            StateData = Fields,
            ScheduledAt = Since,
            EnqueueAt = job.RunAt!.Value.UtcDateTime,
        };

    public AwaitingJobDto ToAwaiting(string? parentState) =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            StateData = Fields,
            AwaitingAt = Since,
            ParentStateName = parentState,
        };

    public ProcessingJobDto ToProcessing() =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            StateData = Fields,
            StartedAt = Since,
            ServerId = job.Lease?.Worker,
        };

    public SucceededJobDto ToSucceeded() =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            StateData = Fields,
            SucceededAt = Since,
            Result = job.Result?.Text,
            TotalDuration = (long?)(job.FinishedAt - job.CreatedAt)?.TotalMilliseconds,
        };

    public FailedJobDto ToFailed() =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            StateData = Fields,
            FailedAt = Since,
            ExceptionType = FieldOf("ExceptionType"),
            ExceptionMessage = FieldOf("ExceptionMessage"),
            ExceptionDetails = FieldOf("ExceptionDetails"),
        };

    public DeletedJobDto ToDeleted() =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            StateData = Fields,
            DeletedAt = Since,
        };

    public JobDetailsDto ToDetails(TimeSpan retention) =>
        new()
        {
            Job = Data.Job,
            InvocationData = Data.InvocationData,
            LoadException = Data.LoadException,
            CreatedAt = Data.CreatedAt,
            ExpireAt = job.State is JobState.Succeeded or JobState.Cancelled ? Since + retention : null,
            Properties = Data
                .ParametersSnapshot.Where(each => !each.Key.StartsWith("RaftQueue.", StringComparison.Ordinal))
                .ToDictionary(StringComparer.Ordinal),
            History = [.. History()],
        };

    private string? FieldOf(string name) => Fields.TryGetValue(name, out string? value) ? value : null;

    /// <summary>Returns the current state, followed by the earlier ones that the job's attempts prove, newest first.</summary>
    private IEnumerable<StateHistoryDto> History()
    {
        yield return EntryOf(job, state);

        // A released job may not have started at all.
        foreach (Attempt attempt in job.Attempts.Reverse().Where(each => each.Outcome != "released"))
        {
            bool isLast = ReferenceEquals(attempt, job.Attempts[^1]);
            JobInfo then = job with
            {
                StartedAt = attempt.StartedAt,
                FinishedAt = attempt.EndedAt,
                Error = attempt.Error,
                Result = null,
                Lease = new LeaseInfo { Worker = attempt.Worker },
            };
            string? outcome = attempt.Outcome switch
            {
                "failed" => FailedState.StateName,
                "succeeded" => SucceededState.StateName,

                // Only a job that was deleted because of an exception has a stack trace.
                "cancelled" when attempt.Error?.Contains("\n   at ", StringComparison.Ordinal) == true => FailedState.StateName,
                _ => null,
            };
            if (outcome is not null && !(isLast && outcome == state))
                yield return EntryOf(then, outcome);
            if (!(isLast && state == ProcessingState.StateName))
                yield return EntryOf(then, ProcessingState.StateName);
            if (isLast && job.RunAt <= attempt.StartedAt && state != EnqueuedState.StateName)
                yield return EntryOf(job, EnqueuedState.StateName);
        }
    }

    private StateHistoryDto EntryOf(JobInfo then, string name)
    {
        var entry = new MonitoredJob(then, payload, name);
        return new StateHistoryDto
        {
            StateName = name,
            CreatedAt = entry.Since,
            Data = entry.Fields,
        };
    }
}
