namespace RaftQueue.Work;

/// <summary>The result of running a command for a job.</summary>
/// <param name="Exit">The exit code.</param>
/// <param name="Output">The standard output, truncated if it is too long.</param>
/// <param name="IsOutputTruncated">Whether the output exceeded the maximum size of a result.</param>
/// <param name="Error">The last 4 KiB of standard error.</param>
internal sealed record ChildResult(int Exit, byte[] Output, bool IsOutputTruncated, byte[] Error);
