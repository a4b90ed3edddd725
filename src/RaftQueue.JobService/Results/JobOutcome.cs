using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of cancelling, retrying, changing or completing a job.</summary>
public readonly record struct JobOutcome(CommandOutcome Outcome) : ICommandResult
{
    /// <summary>Returns a reader that is positioned at the job's <see cref="JobView"/>.</summary>
    public MessagePackReader OpenJob() => CommandOutcomes.BodyOf(Outcome);
}
