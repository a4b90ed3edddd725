namespace RaftQueue.AspNetCore;

/// <summary>The only requests that reach a node. The forwarded path is built from the template, not copied.</summary>
/// <remarks>
/// Add every new request of the dashboard here. Existing views must keep working without it, because an application may use an
/// older package.
/// </remarks>
internal static class DashboardRoutes
{
    public const string Parameter = "resource";

    /// <summary>The only route that the application serves itself.</summary>
    public const string Application = "v1/application";

    public static (string Template, string[] Methods)[] All { get; } =
    [
        ("", ["GET"]),
        ("assets/{**resource}", ["GET"]),
        (Application, ["GET"]),
        ("v1/session", ["GET"]),
        ("v1/audit", ["GET"]),
        ("v1/cluster", ["GET"]),
        ("v1/dead/reasons", ["GET"]),
        ("v1/jobs", ["GET"]),
        ("v1/jobs/bulk", ["POST"]),
        ("v1/jobs/count", ["GET"]),
        ("v1/jobs/{resource}", ["GET", "PATCH", "DELETE"]),
        ("v1/jobs/{resource}/complete", ["POST"]),
        ("v1/jobs/{resource}/dependencies", ["GET"]),
        ("v1/jobs/{resource}/flow", ["GET"]),
        ("v1/jobs/{resource}/logs", ["GET"]),
        ("v1/jobs/{resource}/messages", ["GET", "POST"]),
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
        string[] segments = template[start + 1] == '*' ? value.Split('/') : [value];
        // The node validates names. These characters could become separators in a proxy that decodes the path on its way there.
        if (segments.Any(segment => segment is "" or "." or ".." || segment.AsSpan().ContainsAny('/', '\\', '%')))
            return null;
        return template[..start]
            + string.Join('/', segments.Select(Uri.EscapeDataString))
            + template[(template.IndexOf('}', start) + 1)..];
    }

    public static bool IsApi(string path) => path.StartsWith("v1/", StringComparison.Ordinal);
}
