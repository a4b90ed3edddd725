namespace RaftQueue.Architecture.Tests;

/// <summary>The allowed references between projects.</summary>
internal static class ProjectGraph
{
    /// <summary>Each project with the projects that it references directly.</summary>
    public static IReadOnlyDictionary<string, string[]> Direct { get; } =
        new Dictionary<string, string[]>(StringComparer.Ordinal)
        {
            ["RaftQueue.Primitives"] = [],
            ["RaftQueue.MessagePack"] = [],
            ["RaftQueue.Consensus"] = ["RaftQueue.Primitives"],
            ["RaftQueue.Pages"] = ["RaftQueue.Primitives"],
            ["RaftQueue.Jobs"] = ["RaftQueue.Pages", "RaftQueue.MessagePack"],
            ["RaftQueue.Storage"] = ["RaftQueue.Consensus"],
            ["RaftQueue.Transport"] = ["RaftQueue.Consensus", "RaftQueue.MessagePack"],
            ["RaftQueue.Runtime"] = ["RaftQueue.Jobs", "RaftQueue.Storage", "RaftQueue.Transport"],
            ["RaftQueue.JobService"] = ["RaftQueue.Runtime"],
            ["RaftQueue.Sqs"] = ["RaftQueue.JobService"],
            ["RaftQueue.Faktory"] = ["RaftQueue.JobService"],
            ["RaftQueue.Server"] = ["RaftQueue.JobService", "RaftQueue.Sqs", "RaftQueue.Faktory"],
            ["RaftQueue.Client"] = [],
            ["RaftQueue.Extensions.Hosting"] = ["RaftQueue.Client"],
            ["RaftQueue.AspNetCore"] = ["RaftQueue.Extensions.Hosting"],
            ["RaftQueue.Embedded"] = ["RaftQueue.Extensions.Hosting", "RaftQueue.Server"],
            ["RaftQueue.Testing"] = ["RaftQueue.Extensions.Hosting", "RaftQueue.Server"],
            ["RaftQueue.Hangfire"] = ["RaftQueue.Extensions.Hosting"],
            ["RaftQueue.Import"] = ["RaftQueue.Client"],
            ["RaftQueue.Outbox"] = ["RaftQueue.Extensions.Hosting"],
            ["RaftQueue.Outbox.EntityFrameworkCore"] = ["RaftQueue.Outbox"],
            ["RaftQueue.Kafka"] = ["RaftQueue.Client"],
            ["RaftQueue"] = ["RaftQueue.Server", "RaftQueue.Client", "RaftQueue.Import", "RaftQueue.Outbox"],
        };

    /// <summary>Returns all projects that a project references, directly or transitively.</summary>
    public static HashSet<string> Reachable(string project)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var open = new Stack<string>(Direct[project]);
        while (open.TryPop(out string? next))
        {
            if (!seen.Add(next))
                continue;
            foreach (string reference in Direct[next])
                open.Push(reference);
        }

        return seen;
    }
}
