using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Raises the cluster version, after naming what that changes for a running application. It never asks.</summary>
internal static class ClusterUpgradeCommand
{
    private const int ChangedVersion = 5;

    private static readonly string[] Changes =
    [
        "Dead jobs stay until they are retried or deleted. To keep removing them, set DefaultKeepDeadMs or keepDeadMs.",
        "A job that succeeds with unread messages stays like a dead job. List them with 'raftqueue jobs --unread-messages'.",
        "A completed external job stays for 14 days instead of an hour. To remove it earlier, set keepMs.",
        "onConflict: replace runs a new job after a running one. To drop the new job instead, do not set onConflict.",
        "A job with onConflict: replace stays out of dead letter queues. Also watch its own queue for dead jobs.",
        "uniqueBy also compares types, and whole payloads if a field is missing. To deduplicate across types, set a unique key.",
        "A job with steps or another resume state stays out of dead letter queues. Also watch its own queue for dead jobs.",
        "A PATCH of such a job's payload fails with 409. Add \"resumeState\": null, or --clear-resume-state.",
        "A retried dead job returns to its place in its ordered group. To run it last, enqueue it again.",
        "SQS sends to a missing queue fail with QueueDoesNotExist. Create the queue first, with CreateQueue.",
        "A running Hangfire job that is deleted stays deleted, and its continuations do not run. To run it, requeue it.",
        "An outbox row obeys the uniqueBy of its queue. To enqueue it regardless, give the row its own unique key.",
        "A schedule's run waits while its queue is at maxJobs. To skip runs while one is unfinished, set overlap: skip.",
    ];

    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Only list what the upgrade changes." };

    public static Command Build() =>
        ClientCommand.Build(
            "upgrade",
            "Raise the cluster version after every node has been updated. This enables the features and defaults of the new "
                + "release. It cannot be undone: the previous release can no longer read the data.",
            [DryRun],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        ClusterInfo cluster = await run.Client.Administration.GetClusterAsync();
        int? before = cluster.ClusterVersion;
        bool isDryRun = run.Parsed.GetValue(DryRun);
        bool mayRise = cluster.Shards.SelectMany(shard => shard.Members).Any(node => node.MaxClusterVersion >= ChangedVersion);
        string[] changes = before is not >= ChangedVersion && (mayRise || isDryRun) ? Changes : [];
        if (changes.Length > 0)
        {
            TextWriter writer = run.IsJson ? Console.Error : Console.Out;
            writer.WriteLine($"cluster version {ChangedVersion} changes these defaults:");
            foreach (string change in changes)
                writer.WriteLine($"- {change}");
        }

        int? version = isDryRun ? before : await run.Client.Administration.UpgradeClusterAsync();
        if (run.IsJson)
        {
            var result = new JsonObject { ["clusterVersion"] = version };
            if (changes.Length > 0)
                result["changes"] = new JsonArray([.. changes.Select(change => JsonValue.Create(change))]);
            JsonLine.Write(result);
        }
        else if (isDryRun)
            Console.Out.WriteLine($"the cluster version remains {(version is null ? "unknown" : version)}");
        else if (before == version)
            Console.Out.WriteLine($"the cluster version is already {version}, the newest that the nodes support");
        else
            Console.Out.WriteLine($"the cluster version is now {version}");
        return ExitCode.Success;
    }
}
