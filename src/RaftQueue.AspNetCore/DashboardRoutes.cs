namespace RaftQueue.AspNetCore;

/// <summary>The only requests that reach a node. The forwarded path is built from the template, not copied.</summary>
internal static class DashboardRoutes
{
    public const string Parameter = "resource";

    public static (string Template, string[] Methods)[] All { get; } =
    [
        ("", ["GET"]),
        ("assets/{**resource}", ["GET"]),
        ("v1/session", ["GET"]),
        ("v1/audit", ["GET"]),
        ("v1/cluster", ["GET"]),
        ("v1/dead/reasons", ["GET"]),
        ("v1/jobs", ["GET"]),
        ("v1/jobs/bulk", ["POST"]),
        ("v1/jobs/{resource}", ["GET", "PATCH", "DELETE"]),
        ("v1/jobs/{resource}/complete", ["POST"]),
        ("v1/jobs/{resource}/dependencies", ["GET"]),
        ("v1/jobs/{resource}/flow", ["GET"]),
        ("v1/jobs/{resource}/logs", ["GET"]),
        ("v1/jobs/{resource}/retry", ["POST"]),
        ("v1/leases/waiting", ["GET"]),
        ("v1/limits", ["GET"]),
        ("v1/limits/{resource}", ["GET", "PUT", "DELETE"]),
        ("v1/operations/{resource}", ["GET"]),
        ("v1/queues", ["GET"]),
        ("v1/queues/{resource}", ["GET", "PATCH", "DELETE"]),
        ("v1/queues/{resource}/dead/reasons", ["GET"]),
        ("v1/queues/{resource}/pause", ["POST"]),
        ("v1/queues/{resource}/purge", ["POST"]),
        ("v1/queues/{resource}/redrive", ["POST"]),
        ("v1/queues/{resource}/resume", ["POST"]),
        ("v1/quotas", ["GET"]),
        ("v1/schedules", ["GET"]),
        ("v1/schedules/{resource}", ["GET", "PUT", "DELETE"]),
        ("v1/schedules/{resource}/pause", ["POST"]),
        ("v1/schedules/{resource}/resume", ["POST"]),
        ("v1/schedules/{resource}/run", ["POST"]),
        ("v1/stats", ["GET"]),
        ("v1/stats/workers", ["GET"]),
        ("v1/throughput", ["GET"]),
    ];

    /// <summary>Returns the path on the node, or null if the parameter's value could lead to another route.</summary>
    public static string? PathOf(string template, string value)
    {
        int start = template.IndexOf('{', StringComparison.Ordinal);
        if (start < 0)
            return template;
        bool isValid = template[start + 1] == '*' ? value.Split('/').All(IsName) : IsName(value);
        return isValid ? template[..start] + value + template[(template.IndexOf('}', start) + 1)..] : null;
    }

    public static bool IsName(string text) =>
        text is not ("" or "." or "..") && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or ':' or '-');
}
