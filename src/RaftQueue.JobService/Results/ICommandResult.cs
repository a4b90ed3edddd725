using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The typed result of a single command. Its other members are valid only if the command succeeded.</summary>
public interface ICommandResult
{
    /// <summary>Whether the command was applied, and with which result code.</summary>
    CommandOutcome Outcome { get; }
}
