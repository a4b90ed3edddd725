using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A job that died, as it goes on in a dead letter queue.</summary>
/// <param name="Queue">That queue.</param>
/// <param name="Origin">The job, see <see cref="Shots.Place"/>.</param>
/// <param name="Reason">Why it died.</param>
/// <param name="DiedIn">The hashes of the names of all queues in which the job has died.</param>
/// <param name="Attempts">The last of them.</param>
/// <param name="Job">What is to be done.</param>
public sealed record ModelLetter(
    string Queue, string Origin, JobReason Reason, IReadOnlyList<ulong> DiedIn, IReadOnlyList<ModelAttempt> Attempts, PlainJob Job)
{
    public static ModelLetter Of(ModelJob job)
    {
        ArgumentNullException.ThrowIfNull(job);
        return new ModelLetter(
            job.GoesTo!,
            Shots.Place(job.Sequence, job.Queue.Name)!,
            job.Reason,
            [.. job.DiedIn, HashOf(job.Queue.Name)],
            [.. job.Attempts.TakeLast(JobLimits.RememberedAttempts)],
            job.Copy());
    }

    public static ulong HashOf(string queue) => Jobs.Structures.StableHash.Hash64(System.Text.Encoding.UTF8.GetBytes(queue));
}
