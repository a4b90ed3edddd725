namespace RaftQueue.Checkers.Model;

/// <summary>A moved job as it is delivered to its target queue.</summary>
/// <param name="Queue">The target queue.</param>
/// <param name="Origin">A reference to the original job; see <see cref="ViewText.Reference"/>.</param>
/// <param name="Job">The fields of the new job.</param>
/// <param name="HasJoinedGroup">Whether the original job held a slot in its group or was waiting for one.</param>
public sealed record ModelMove(string Queue, string Origin, PlainJob Job, bool HasJoinedGroup);
