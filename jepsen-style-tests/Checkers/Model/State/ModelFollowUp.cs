using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>A follow-up job, which is enqueued atomically with the end of another job's lease.</summary>
public sealed record ModelFollowUp(string Queue, PlainJob Job)
{
    /// <inheritdoc cref="RequestedJob.Payload"/>
    public string PayloadText =>
        Job.Payload is null ? "" : ViewText.PayloadText(Job.PayloadKind, Encoding.UTF8.GetBytes(Job.Payload));

    public ModelFollowUp CancelIf(bool isCancelled) => isCancelled ? this with { Job = Job.StoreAs(JobState.Cancelled) } : this;

    /// <summary>Encodes follow-ups in the command format. Returns an empty array if there are none.</summary>
    public static byte[] Encode(IReadOnlyList<ModelFollowUp> followUps)
    {
        ArgumentNullException.ThrowIfNull(followUps);
        if (followUps.Count == 0)
            return [];
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        writer.WriteArrayHeader(followUps.Count);
        foreach (ModelFollowUp followUp in followUps)
        {
            FollowUp.WriteStart(writer, Encoding.UTF8.GetBytes(followUp.Queue));
            followUp.Job.Write(writer);
        }

        return buffer.WrittenSpan.ToArray();
    }
}
