namespace RaftQueue.Client.Leases;

/// <summary>A line to add to a job's log. The server truncates a message that is longer than 16 KiB.</summary>
public sealed record NewLogLine(string Message)
{
    /// <summary>When the line was written. The default is the time of the call that carries it.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>A level of at most 32 bytes, such as <c>warning</c> or <c>error</c>. The default is <c>info</c>.</summary>
    public string? Level { get; init; }
}
