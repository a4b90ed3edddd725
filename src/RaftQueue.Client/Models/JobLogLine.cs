namespace RaftQueue.Client.Models;

/// <summary>A line of a job's log.</summary>
/// <param name="Attempt">The number of the attempt that wrote the line.</param>
/// <param name="At">When the line was written.</param>
/// <param name="Level">The level, such as <c>info</c> or <c>error</c>.</param>
/// <param name="Message">The text, which can contain line breaks.</param>
public sealed record JobLogLine(int Attempt, DateTimeOffset At, string Level, string Message);
