namespace RaftQueue.AspNetCore;

/// <summary>
/// What one user may do on the dashboard. A new instance allows reading all queues. The nodes enforce these permissions, and
/// never grant more than the token of the application's client has.
/// </summary>
public sealed record DashboardAccess
{
    /// <summary>Whether the user may retry, cancel and delete jobs, and control queues, limits and existing schedules.</summary>
    public bool CanOperate { get; init; }

    /// <summary>
    /// Whether an operator may also edit payloads, and create and edit schedules. A Hangfire payload names the method to call, so
    /// with Hangfire, this lets the user run any code in the application.
    /// </summary>
    public bool CanEdit { get; init; }

    /// <summary>
    /// Whether the user may see payloads, results and job logs. The default is true. Errors, progress and tags are always shown.
    /// </summary>
    public bool CanReadPayloads { get; init; } = true;

    /// <summary>
    /// Up to 32 queue names, or prefixes followed by <c>*</c>. The default is all queues, and an empty list denies access.
    /// </summary>
    public IReadOnlyList<string> Queues { get; init; } = ["*"];

    /// <summary>The name for the audit log. The default is the user's name, email address or subject claim.</summary>
    public string? UserName { get; init; }
}
