using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>One worker for each node, with ten slots, a handler of 100 ms, and a backlog in a queue that gets no load.</summary>
internal sealed class Workers : IDisposable
{
    private readonly ConcurrentQueue<double> _ackTimes = [];
    private readonly Task[] _loops;
    private volatile bool _isStopping;

    public Workers(Trial trial)
    {
        Workload backlog = Workload.Jobs(1000, "work");
        for (int i = 0; i < 40; i++)
            trial.Call(backlog.Request, backlog.BodyOf("work"));
        _loops = [.. trial.Nodes.Select(node => WorkAsync(trial, node))];
    }

    public double JobsPerSecond(double start, double end) => _ackTimes.Count(at => at >= start && at < end) / (end - start);

    public void Dispose()
    {
        _isStopping = true;
        Task.WaitAll(_loops);
    }

    private async Task WorkAsync(Trial trial, ClusterNode node)
    {
        for (string acks = ""; !_isStopping; await Task.Delay(100))
        {
            string finish = acks.Length == 0 ? "" : $$""","finish":{"acks":[{{acks}}]}""";
            string request = $$"""{"queues":["work"],"maxJobs":10{{finish}}}""";
            if (await trial.SendAsync(node, "POST /v1/leases", request) is not (200, string body))
                continue;
            JsonNode response = JsonNode.Parse(body)!;
            foreach (JsonNode? _ in response["results"]?.AsArray().Where(result => $"{result!["status"]}" == "ok") ?? [])
                _ackTimes.Enqueue(Clock.Now);
            acks = string.Join(',', response["jobs"]!.AsArray().Select(job => $$"""{"token":"{{job!["lease"]!["token"]}}"}"""));
        }
    }
}
