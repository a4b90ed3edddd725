using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A dead job as it is delivered to a dead letter queue.</summary>
/// <param name="Queue">The dead letter queue.</param>
/// <param name="Origin">A reference to the dead job; see <see cref="ViewText.Reference"/>.</param>
/// <param name="Reason">The reason why the job died.</param>
/// <param name="DiedIn">The hashes of the names of all queues in which the job has died.</param>
/// <param name="Attempts">The job's most recent attempts.</param>
/// <param name="Job">The fields of the new job.</param>
public sealed record ModelDeadLetter(
    string Queue,
    string Origin,
    JobReason Reason,
    IReadOnlyList<ulong> DiedIn,
    IReadOnlyList<ModelAttempt> Attempts,
    PlainJob Job
)
{
    public ModelLog Log { get; init; } = ModelLog.Empty;

    public static ModelDeadLetter Of(ModelJob job, VersionGates gates)
    {
        ArgumentNullException.ThrowIfNull(job);
        return new ModelDeadLetter(
            job.TargetQueue!,
            ViewText.Reference(job.Sequence, job.Queue.Name)!,
            job.Reason,
            [.. job.DiedIn, HashOf(job.Queue.Name)],
            [.. job.Attempts],
            PlainJob.CopyOf(job, gates)
        )
        {
            Log = new ModelLog(job.Log.Dropped, job.Log.Lines),
        };
    }

    public static ulong HashOf(string queue) => Jobs.Structures.StableHash.Hash64(System.Text.Encoding.UTF8.GetBytes(queue));
}
