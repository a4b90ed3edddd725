using System.Text;
using System.Text.Json;
using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>The queues of <see cref="FlowClient"/>, which no other client uses.</summary>
internal static class FlowQueues
{
    private const int MaxTries = 750;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(40);

    /// <summary>One queue for each of four shards.</summary>
    public static IReadOnlyList<string> Names { get; } = ["imports", "invoices", "reports", "emails"];

    public static bool Includes(Operation call) => Names.Contains(call.Queue, StringComparer.Ordinal);

    /// <summary>
    /// Lists the jobs in a node's local state. Unlike reads by id, this also finds jobs that no response named, such as a
    /// follow-up job that was created twice.
    /// </summary>
    public static Dictionary<JobId, JobSnapshot> ListJobs(ClusterNode node)
    {
        var jobs = new Dictionary<JobId, JobSnapshot>();
        foreach (string queue in Names)
        {
            for (string? cursor = ""; cursor is not null; )
            {
                using JsonDocument page = Get(node, $"/v1/jobs?queue={queue}&limit=1000&consistency=stale{cursor}");
                foreach (JsonElement job in page.RootElement.GetProperty("jobs").EnumerateArray())
                    jobs.Add(HttpJob.Id(job) with { Slot = 0 }, HttpJob.Snapshot(job));
                cursor = page.RootElement.TryGetProperty("next", out JsonElement next) ? $"&cursor={next}" : null;
            }
        }

        return jobs;
    }

    /// <summary>
    /// Returns whether all accepted jobs have arrived and finished. Empty queues do not prove that, because a follow-up job may
    /// be on its way from another shard.
    /// </summary>
    public static bool AreDrained(ClusterNode node, IEnumerable<Operation> calls)
    {
        if (Names.Any(queue => node.CountJobs(queue, "ready", "scheduled", "leased", "blocked") > 0))
            return false;
        HashSet<string> missing = FlowChecker.AcceptedPayloads(calls.Where(Includes));
        missing.ExceptWith(ListJobs(node).Values.Where(job => job.IsFinished).Select(job => job.Payload));
        return missing.Count == 0;
    }

    /// <summary>Retries the request, because the node may be restarting after its state diverged from the others'.</summary>
    private static JsonDocument Get(ClusterNode node, string path)
    {
        byte[] body;
        for (int tries = 1; !node.TryGet(path, out body); tries++)
        {
            if (tries == MaxTries)
                throw new IOException($"Could not read {path} from node {node.Id}: {Encoding.UTF8.GetString(body)}");
            Thread.Sleep(Pause);
        }

        return JsonDocument.Parse(body);
    }
}
