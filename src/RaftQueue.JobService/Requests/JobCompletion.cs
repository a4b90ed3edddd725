using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>The event that completes an external job.</summary>
public sealed class JobCompletion : EncodedRequest
{
    /// <summary>Encodes the event into <paramref name="buffer"/>.</summary>
    /// <param name="result">The job's result as JSON text, or empty if it has none.</param>
    /// <param name="error">The error with which the job dies, or empty if it succeeds.</param>
    public JobCompletion(
        PooledBuffer buffer,
        Caller caller,
        IdempotencyKey? key,
        JobId id,
        ReadOnlySpan<byte> result,
        ReadOnlySpan<byte> error
    )
        : base(buffer)
    {
        Id = id;
        buffer.Clear();
        new CompleteCommand
        {
            Envelope = IdempotencyKey.EnvelopeOf(key),
            Slot = id.Slot,
            Sequence = id.Sequence,
            Result = result,
            Error = error,
            CompletedBy = Encoding.ASCII.GetBytes(caller.Name),
        }.Write(new MessagePackWriter(buffer));
    }

    internal JobId Id { get; }
}
