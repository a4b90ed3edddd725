using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// What a command did in the reference model: the jobs that it enqueued or leased, and the status of each lease token. For a
/// repeated idempotency key, it describes the original command.
/// </summary>
public sealed class ModelEffect
{
    public bool Replayed { get; set; }

    /// <summary>Whether a retry succeeded without restarting its job, because the job was blocked.</summary>
    public bool IsRetryOfBlockedJob { get; set; }

    public List<(ModelJob Job, bool Created, bool? Replaced)> Enqueued { get; } = [];

    /// <summary>The states that the response to a batch enqueue reports.</summary>
    public List<JobState> States { get; } = [];

    public List<LeaseVerbStatus> Statuses { get; } = [];

    public List<ModelJob> Granted { get; } = [];
}
