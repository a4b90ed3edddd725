using Hangfire.Common;
using Hangfire.States;
using Hangfire.Storage;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>Presents a RaftQueue job in Hangfire's terms.</summary>
internal static class StoredJob
{
    public static JobData DataOf(QueueJob job) =>
        job.PayloadHidden
            ? throw new InvalidOperationException($"Reading or changing job {job.Id} needs a token with \"payloads\": true.")
            : DataOf(job, JobPayload.Parse(job.Payload?.Text));

    public static JobData DataOf(QueueJob job, JobPayload? payload)
    {
        var data = new JobData
        {
            State = StateNameOf(job),
            CreatedAt = job.CreatedAt.UtcDateTime,
            InvocationData = payload?.ToInvocationData(),
            ParametersSnapshot = new JobParameters(job, payload).ToDictionary(),
        };
        try
        {
            data.Job = data.InvocationData?.DeserializeJob()
                ?? throw new JobLoadException("Could not load the job.", new FormatException("It is not a Hangfire job."));
        }
        catch (JobLoadException exception)
        {
            data.LoadException = exception;
        }

        return data;
    }

    public static string StateNameOf(QueueJob job) =>
        job.State switch
        {
            JobState.Scheduled => ScheduledState.StateName,
            JobState.Ready => EnqueuedState.StateName,
            JobState.Blocked => job.Dependencies.Count > 0 ? AwaitingState.StateName : EnqueuedState.StateName,
            JobState.Leased => job.CancelRequested ? DeletedState.StateName : ProcessingState.StateName,
            JobState.Succeeded => SucceededState.StateName,
            JobState.Cancelled => DeletedState.StateName,

            // A continuation that died with its parent is restored when the parent is retried, so it is still waiting.
            JobState.Dead when job.Reason == "dependency" => IsParentRemoved(job)
                ? DeletedState.StateName
                : AwaitingState.StateName,
            JobState.Dead => FailedState.StateName,
            _ => throw new InvalidOperationException($"Job {job.Id} has the unknown state {job.State}."),
        };

    public static StateData StateOf(QueueJob job)
    {
        string name = StateNameOf(job);
        string? error = job.Error is null ? null : JobParameters.RemoveFrom(job.Error);
        string?[] exception = error?.Split('\n')[0].TrimEnd().Split(": ", 2) ?? [];
        (string Key, string? Value)[] fields = name switch
        {
            "Enqueued" => [("Queue", job.Queue), ("EnqueuedAt", Format(job.RunAt))],
            "Scheduled" => [("EnqueueAt", Format(job.RunAt))],
            "Awaiting" => [("ParentId", job.Dependencies is [var parent, ..] ? parent.Id : null)],
            "Processing" => [("StartedAt", Format(job.StartedAt)), ("ServerId", job.Lease?.Worker)],
            "Succeeded" => [("SucceededAt", Format(job.FinishedAt)), ("Result", job.Result?.Text)],
            "Deleted" => [("DeletedAt", Format(job.FinishedAt))],
            _ =>
            [
                ("FailedAt", Format(job.FinishedAt)),
                ("ExceptionType", exception is [var type, _] ? type : null),
                ("ExceptionMessage", exception.LastOrDefault()),
                ("ExceptionDetails", error),
            ],
        };
        return new StateData
        {
            Name = name,
            Data = fields
                .Where(each => each.Value is not null)
                .ToDictionary(each => each.Key, each => each.Value, StringComparer.Ordinal),
        };
    }

    /// <summary>Only the error distinguishes a removed dependency from a dead one.</summary>
    private static bool IsParentRemoved(QueueJob job) =>
        job.Error?.EndsWith("no longer exists", StringComparison.Ordinal) == true;

    private static string? Format(DateTimeOffset? time) =>
        time is { } value ? JobHelper.SerializeDateTime(value.UtcDateTime) : null;
}
