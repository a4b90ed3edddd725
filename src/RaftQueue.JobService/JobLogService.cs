using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Reads the logs of jobs. Thread-safe.</summary>
public sealed class JobLogService(Node node)
{
    /// <summary>Reads a job's log, which requires the permission to read its payload.</summary>
    /// <returns>The read, and the encoded <see cref="JobLogView"/> if the job was found.</returns>
    public async ValueTask<(ReadOutcome Read, ReadOnlyMemory<byte> Log)> ReadAsync(
        Caller caller,
        JobId id,
        ReadConsistency consistency
    )
    {
        // The job and its log are read together, because the job's owner can change between two reads.
        ReadOutcome read = await node.ReadAsync(id.Shard, consistency, id, static (store, job, into) =>
                store.TryWriteJob(job, withPayload: false, new MessagePackWriter(into)) && store.TryWriteLog(job, into)
            )
            .ConfigureAwait(false);
        if (!read.Found)
            return (read, default);
        JobAccess.RequireRead(caller, read);
        var reader = new MessagePackReader(read.Result.Span);
        Invariant.That(JobView.TryRead(ref reader, out JobView view), "a job in the state can be read");
        if (!caller.ReadsPayloadOf(view))
            throw AccessDeniedException.Forbidden($"The token '{caller.Name}' may not read payloads, which includes job logs.");
        return (read, read.Result[reader.Position..]);
    }
}
