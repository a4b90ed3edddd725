namespace RaftQueue.Runtime;

/// <summary>What is known for certain about a command's outcome.</summary>
public enum OutcomeKind
{
    /// <summary>The command was applied, and the outcome carries its result.</summary>
    Applied,

    /// <summary>The command was not applied and never will be.</summary>
    NotApplied,

    /// <summary>The command may have been applied or may still be applied.</summary>
    Unknown,
}
