namespace RaftQueue.Client.Administration;

/// <summary>The order and the content of a list of jobs.</summary>
public sealed record ListJobsOptions
{
    /// <summary>Whether to order by enqueue time descending instead of ascending.</summary>
    public bool NewestFirst { get; set; }

    /// <summary>
    /// Whether to list each state in its own order, such as ready jobs by priority and dead jobs with the most recent first. This
    /// is the fastest order in a large cluster. It excludes <see cref="NewestFirst"/> and <see cref="JobFilter.Tree"/>.
    /// </summary>
    public bool InStateOrder { get; set; }

    /// <summary>
    /// If false, the payload, headers, result and attempts are omitted, so the server does not need to read them. The default is
    /// true.
    /// </summary>
    public bool IncludeContent { get; set; } = true;

    internal string OrderQuery() =>
        (NewestFirst, InStateOrder) switch
        {
            (true, true) => throw new ArgumentException("NewestFirst and InStateOrder cannot both be set."),
            (true, false) => "&order=newest",
            (false, true) => "&order=state",
            _ => "",
        };
}
