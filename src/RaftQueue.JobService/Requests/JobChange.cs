using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>A change to some fields of a job.</summary>
public sealed class JobChange : EncodedRequest
{
    /// <summary>Encodes the change into <paramref name="buffer"/>.</summary>
    /// <param name="ifVersion">The version that the job must have, or null for any.</param>
    /// <param name="values">The new values of <paramref name="fields"/>.</param>
    public JobChange(
        PooledBuffer buffer,
        IdempotencyKey? key,
        JobId id,
        long? ifVersion,
        ChangedFields fields,
        scoped in JobSpec values,
        MessageChoice messages = default
    )
        : base(buffer)
    {
        Id = id;
        SetsPayload = fields.HasFlag(ChangedFields.Payload);
        buffer.Clear();
        var writer = new MessagePackWriter(buffer);
        RecordWriter record = ChangeCommand.WriteStart(writer, IdempotencyKey.EnvelopeOf(key), id, ifVersion, fields);
        values.Write(writer);
        ChangeCommand.WriteEnd(writer, record, messages);
    }

    internal JobId Id { get; }

    internal bool SetsPayload { get; }
}
