using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Decodes the parts that the results of all commands have in common.</summary>
public static class CommandOutcomes
{
    /// <summary>
    /// Returns the log index of the original command if the outcome is a replay for an idempotency key, and otherwise null.
    /// </summary>
    public static LogIndex? ReplayedIndex(this in CommandOutcome outcome) =>
        CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result) && result.Replayed ? result.Index : null;

    /// <summary>Returns a reader that is positioned at the body of an applied command's result.</summary>
    internal static MessagePackReader BodyOf(CommandOutcome outcome)
    {
        Invariant.That(CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result), "a result can be read");
        return result.Body;
    }
}
