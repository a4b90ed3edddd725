using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>The names of the roles in requests, responses and messages.</summary>
public static class RoleNames
{
    /// <summary>The names in the order of their bits in <see cref="Roles"/>.</summary>
    public static IReadOnlyList<string> All { get; } =
    ["read", "enqueue", "work", "operate", "admin", "backup", "metrics", "complete"];

    public static IEnumerable<string> Of(Roles roles) => All.Where((_, bit) => roles.HasFlag((Roles)(1 << bit)));
}
