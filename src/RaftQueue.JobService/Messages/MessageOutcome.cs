using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of sending a message to a job.</summary>
public readonly record struct MessageOutcome(CommandOutcome Outcome) : ICommandResult
{
    public SentMessageRow ReadRow()
    {
        MessagePackReader body = CommandOutcomes.BodyOf(Outcome);
        Invariant.That(SentMessageRow.TryRead(ref body, out SentMessageRow row), "the result of a sent message can be read");
        return row;
    }
}
