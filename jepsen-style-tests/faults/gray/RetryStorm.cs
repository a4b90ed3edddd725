using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>
/// Offers twice the cluster's measured capacity, from callers that give up after a second and retry. The requests are batches of
/// small jobs, which cost the nodes much more than the callers.
/// </summary>
internal sealed class RetryStorm(QueueTrial trial)
{
    private const int StormSeconds = 8;
    private const int PatienceSeconds = 1;
    private const int MaxTries = 3;
    private static readonly string Batch = Http.Batch("""{"payload":0}""", 1000);

    private readonly ConcurrentQueue<double> _successTimes = [];

    public void Run()
    {
        trial.StartClients();
        trial.History!.ReplaysLog = false;
        double capacity = MeasureCapacity();
        long term = trial.Term;
        double end = Clock.Now + StormSeconds;
        int failures = 0;
        using (new OpenLoop(2 * capacity, CallAsync))
            Clock.Sleep(StormSeconds);
        foreach (ClusterNode node in trial.Cluster.All)
            PrintBacklog(node);
        trial.Result.Check($"the cluster was overloaded ({failures} requests failed)", failures > 0);

        // The first half does not count, because the queues are still filling.
        double goodput = _successTimes.Count(time => time > end - StormSeconds / 2.0 && time <= end) / (StormSeconds / 2.0);
        trial.Result.Measure("goodput and capacity in batches/s", $"{goodput:0.#} of {capacity:0}", "above 0", goodput > 0);
        Clock.Until(() => Clock.Now - LastSlowCall(end) > PatienceSeconds + 2, timeoutSeconds: 40);
        trial.Result.Seconds("time until enqueues take under 1 s again", LastSlowCall(end) - end, max: 5);
        trial.Result.Count("elections", trial.Term - term, max: 1);

        async Task CallAsync(int number)
        {
            for (int tries = 0; tries < MaxTries && Clock.Now < end && !await TrySendAsync(number + tries); tries++)
                Interlocked.Increment(ref failures);
        }
    }

    private static void PrintBacklog(ClusterNode node)
    {
        JsonNode status = node.Call("GET /v1/cluster");
        JsonNode shard = status["shards"]![0]!;
        IEnumerable<string> usage = status["capacity"]!
            .AsArray()
            .Where(bound => $"{bound!["bound"]}" is "connections" or "pending_requests" or "pending_request_bytes" or "proposals")
            .Select(bound => $"{bound!["bound"]} {bound["used"]}");
        Console.WriteLine(
            $"after the storm, node {node.Id} ({shard["role"]}) has {string.Join(", ", usage)}, "
                + $"last index {shard["lastIndex"]}, committed {shard["commitIndex"]}, applied {shard["appliedIndex"]}"
        );
    }

    /// <summary>Returns the batches per second that callers achieve if they wait for each response.</summary>
    private double MeasureCapacity()
    {
        double start = Clock.Now;
        Task.WaitAll(Enumerable.Range(0, 12).Select(RepeatAsync));
        return _successTimes.Count / (Clock.Now - start);

        async Task RepeatAsync(int number)
        {
            while (Clock.Now < start + 2)
                await TrySendAsync(number);
        }
    }

    /// <summary>Returns when the applications last began an enqueue that failed or was too slow.</summary>
    private double LastSlowCall(double since) =>
        trial
            .Enqueues.Where(call =>
                call is { EndedAt: not null, Id: null } || (call.EndedAt ?? Clock.Now) - call.SentAt > PatienceSeconds
            )
            .Select(call => call.SentAt)
            .Append(since)
            .Max();

    private async Task<bool> TrySendAsync(int number)
    {
        ClusterNode node = trial.Cluster.All[number % trial.Cluster.All.Count];
        bool succeeded = (await node.SendAsync("POST /v1/queues/storm/jobs", Batch, PatienceSeconds)).Status is 200 or 201;
        if (succeeded)
            _successTimes.Enqueue(Clock.Now);
        return succeeded;
    }
}
