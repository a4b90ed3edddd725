namespace RaftQueue.Jobs;

/// <summary>The names of <see cref="JobReason"/> values in the HTTP API.</summary>
public static class JobReasons
{
    public static string Text(this JobReason reason) =>
        reason switch
        {
            JobReason.Expired => "expired",
            JobReason.Attempts => "attempts",
            JobReason.Nacked => "nacked",
            JobReason.Dependency => "dependency",
            JobReason.Limit => "limit",
            JobReason.External => "external",
            JobReason.Predecessor => "predecessor",
            _ => "",
        };
}
