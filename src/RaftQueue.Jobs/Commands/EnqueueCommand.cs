using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Enqueues jobs atomically: <c>[ envelope, queue, single, [ job, … ] ; requiresQueue, [ key, … ] ]</c>. With <c>single</c>,
/// the result contains the full job instead of one row per job. To write it, call <see cref="WriteStart"/>, then
/// <see cref="JobSpec.Write"/> for each job, and then <see cref="WriteEnd"/> if it has an optional field.
/// </summary>
public ref struct EnqueueCommand
{
    private const int RequiredFields = 4;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Queue;
    public bool Single;
    public int Count;

    /// <summary>
    /// Whether the queue must exist. It then stays until it is deleted, because this producer could not create it again. It needs
    /// <see cref="VersionGates.HasPermanentQueues"/>.
    /// </summary>
    public bool RequiresQueue;

    /// <summary>
    /// The encoded list with one <see cref="DeduplicationKey"/> for each job, or empty. Such a command is a batch whose jobs do
    /// not depend on each other, because the job of a repetition may be gone.
    /// </summary>
    public ReadOnlySpan<byte> DeduplicationKeys;

    /// <summary>Whether any job has <c>onConflict: reject</c>, so that a unique key conflict rejects the whole batch.</summary>
    public bool HasReject;

    /// <summary>Whether any job has <c>onConflict: replace</c>.</summary>
    public bool HasReplacement;

    /// <summary>See <see cref="JobSpec.IsRejectableReplacement"/>.</summary>
    public bool HasRejectableReplacement;

    public bool HasDependencies;

    /// <summary>
    /// Whether any job is not an event that a handler creates. Accepted jobs need those events to finish, so they are admitted
    /// like follow-up jobs while their parents are leased.
    /// </summary>
    public bool HasNewWork;

    /// <summary>A reader positioned at the first job.</summary>
    public MessagePackReader Jobs;

    private bool[]? _isHidden;

    public static RecordWriter WriteStart(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        ReadOnlySpan<byte> queue,
        bool single,
        int jobCount
    )
    {
        RecordWriter record = envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(queue);
        writer.WriteBool(single);
        writer.WriteArrayHeader(jobCount);
        return record;
    }

    public static void WriteEnd(
        in MessagePackWriter writer,
        RecordWriter record,
        bool requiresQueue,
        ReadOnlySpan<byte> keys = default
    )
    {
        if (record.BeginOptional(requiresQueue))
            writer.WriteBool(true);
        if (record.BeginOptional(!keys.IsEmpty))
            writer.WriteRaw(keys);
    }

    /// <summary>Returns false unless every job is well formed and within <see cref="JobLimits"/>.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out EnqueueCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope))
            return false;
        if (!reader.TryReadQueueName(out command.Queue))
            return false;
        if (!reader.TryReadBool(out command.Single) || !reader.TryReadArrayHeader(out command.Count))
            return false;
        if (command.Count is < 1 or > JobLimits.MaxRowsPerCommand || (command.Single && command.Count != 1))
            return false;
        command.Jobs = reader;
        int dependencies = 0;
        for (int i = 0; i < command.Count; i++)
        {
            if (!JobSpec.TryRead(ref reader, out JobSpec job))
                return false;
            dependencies += command.Note(job);
        }

        return dependencies <= JobLimits.MaxDependencies
            && reader.TryReadOptionalFlag(ref rest, out command.RequiresQueue)
            && (reader.TryReadAbsent(ref rest) || (reader.TryReadRaw(out command.DeduplicationKeys) && command.HasValidKeys()))
            && reader.TryEndRecord(rest);
    }

    /// <summary>Makes <see cref="ReadJobs"/> and the summary of the jobs pass over those at the marked indexes.</summary>
    internal void Hide(bool[] isHidden)
    {
        _isHidden = isHidden;
        HasReplacement = HasRejectableReplacement = HasReject = HasNewWork = HasDependencies = false;
        for (var jobs = ReadJobs(); jobs.MoveNext(); )
            Note(jobs.Current);
    }

    /// <summary>Adds a job to the summary, and returns the number of its dependencies.</summary>
    private int Note(scoped in JobSpec job)
    {
        HasReplacement |= job.OnConflict == ConflictChoice.Replace;
        HasRejectableReplacement |= job.IsRejectableReplacement;
        HasReject |= job.OnConflict == ConflictChoice.Reject;
        HasNewWork |= !job.IsExternal || job.Parent is null;
        int dependencies = new DependencyList(job.DependsOn).Count;
        HasDependencies |= dependencies > 0;
        return dependencies;
    }

    private readonly bool HasValidKeys()
    {
        var keys = new MessagePackReader(DeduplicationKeys);
        if (Single || !keys.TryReadArrayHeader(out int count) || count != Count)
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!DeduplicationKey.TryRead(ref keys, out _))
                return false;
        }

        for (var jobs = ReadJobs(); HasDependencies && jobs.MoveNext(); )
        {
            if (!DependencyList.RefersOnlyToFirst(jobs.Current.DependsOn, 0))
                return false;
        }

        return true;
    }

    /// <summary>Reads only the queue's name, without validating the jobs.</summary>
    public static bool TryReadQueue(ReadOnlySpan<byte> body, out ReadOnlySpan<byte> queue)
    {
        queue = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out _, out _)
            && reader.TryReadQueueName(out queue);
    }

    public readonly JobReader ReadJobs() => new(Jobs, Count, _isHidden);

    /// <summary>Enumerates the jobs that <see cref="TryRead"/> has validated.</summary>
    public ref struct JobReader(MessagePackReader jobs, int count, bool[]? isHidden)
    {
        private MessagePackReader _reader = jobs;

        public JobSpec Current;

        public int Index { get; private set; } = -1;

        public bool MoveNext()
        {
            while (++Index < count)
            {
                Invariant.That(JobSpec.TryRead(ref _reader, out Current), "the jobs were already validated");
                if (isHidden?[Index] != true)
                    return true;
            }

            return false;
        }
    }
}
