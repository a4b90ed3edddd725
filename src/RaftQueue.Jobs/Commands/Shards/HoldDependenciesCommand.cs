using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Announces that a job which is about to be enqueued in another shard depends on jobs of this one:
/// <c>[ envelope, dependencies ]</c>, see <see cref="DependencyList"/>. The shard keeps their outcomes for
/// <see cref="JobLimits.DependencyHoldMs"/>, so that the <see cref="AwaitCommand"/> finds them whatever their retention is.
/// The result is an array of the positions of the jobs that do not exist.
/// </summary>
public ref struct HoldDependenciesCommand
{
    private const int FieldCount = 2;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Jobs;

    public static void Write(in MessagePackWriter writer, IReadOnlyList<JobId> jobs)
    {
        ArgumentNullException.ThrowIfNull(jobs);
        default(CommandEnvelope).WriteStart(writer, FieldCount);
        DependencyList.WriteStart(writer, jobs.Count, runsAfterFailure: false);
        foreach (JobId job in jobs)
            new Dependency
            {
                Sequence = job.Sequence,
                Slot = job.Slot,
                Shard = -1,
            }.Write(writer);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out HoldDependenciesCommand command)
    {
        command = default;
        return CommandEnvelope.TryReadStart(body, FieldCount, out MessagePackReader reader, out command.Envelope)
            && DependencyList.TryRead(ref reader, out command.Jobs);
    }
}
