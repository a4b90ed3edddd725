using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Announces that another shard is about to enqueue a job that depends on jobs in this shard: <c>[ envelope, dependencies ; ends
/// ]</c> (see <see cref="DependencyList"/>). This shard retains their outcomes for <see cref="JobLimits.DependencyHoldMs"/>, so
/// that the later <see cref="AwaitCommand"/> finds them even if their retention has ended. The result's rows are the positions of
/// the jobs that do not exist.
/// </summary>
public ref struct HoldDependenciesCommand
{
    private const int RequiredFields = 2;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Jobs;

    /// <summary>Whether the command withdraws such an announcement, because no subscription will follow it.</summary>
    public bool Ends;

    public static void Write(in MessagePackWriter writer, IReadOnlyList<JobId> jobs, bool ends = false)
    {
        ArgumentNullException.ThrowIfNull(jobs);
        RecordWriter record = default(CommandEnvelope).WriteStart(writer, RequiredFields);
        DependencyList.WriteStart(writer, jobs.Count, runsAfterFailure: false);
        foreach (JobId job in jobs)
            new Dependency
            {
                Sequence = job.Sequence,
                Slot = job.Slot,
                Shard = -1,
            }.Write(writer);
        if (record.BeginOptional(ends))
            writer.WriteBool(true);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out HoldDependenciesCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && DependencyList.TryRead(ref reader, out command.Jobs)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBool(out command.Ends))
            && reader.TryEndRecord(rest);
    }
}
