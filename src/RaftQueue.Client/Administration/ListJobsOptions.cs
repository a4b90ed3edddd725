namespace RaftQueue.Client.Administration;

/// <summary>The order and the content of a list of jobs.</summary>
public sealed record ListJobsOptions
{
    /// <summary>Whether to order by enqueue time descending instead of ascending.</summary>
    public bool NewestFirst { get; set; }

    /// <summary>
    /// If false, the payload, headers, result and attempts are omitted, so the server does not need to read them. The default is
    /// true.
    /// </summary>
    public bool IncludeContent { get; set; } = true;
}
