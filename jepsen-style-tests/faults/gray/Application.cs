using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>A producer's call. Its name is in the job's payload, and it has an id if it was confirmed.</summary>
internal sealed record Enqueue(string Name, double SentAt, double? EndedAt = null, string? Outcome = null, string? Id = null);

/// <summary>
/// The producer and the worker of one language, with their own queue and host. They are the programs of the conformance suite,
/// whose README describes their arguments and events.
/// </summary>
internal sealed class Application(string queue, Network network, int host, string[] command) : IDisposable
{
    private const double JobsPerSecond = 50.0 / 3;
    private const string DefaultRetryMs = "5000";
    private const string DefaultLeaseMs = "30000";

    /// <summary>Enough slots to keep up with the producer even if every commit takes seconds.</summary>
    private const string Concurrency = "200";

    private readonly ConcurrentDictionary<string, Enqueue> _enqueues = [];
    private readonly ConcurrentDictionary<string, double> _firstStarts = [];
    private readonly ConcurrentQueue<(string Id, string Fence)> _runs = [];
    private readonly List<Process> _processes = [];
    private OpenLoop? _load;

    public string Queue => queue;

    public int Host => host;

    /// <summary>The size of the padding in every tenth job.</summary>
    public int PaddingBytes { get; set; }

    public IEnumerable<Enqueue> Enqueues => _enqueues.Values;

    public void Start(string directory)
    {
        Launch(directory, "work", queue, "task", Concurrency, DefaultLeaseMs, "1000");
        StreamWriter producer = Launch(directory, "produce", DefaultRetryMs).StandardInput;
        _load = new OpenLoop(JobsPerSecond, Produce);

        Task Produce(int number)
        {
            string name = $"{queue}-{number}";
            string padding = new('x', number % 10 == 0 ? PaddingBytes : 0);
            _enqueues[name] = new Enqueue(name, Clock.Now);
            producer.WriteLine(
                $$"""[{"name":"{{name}}","payload":{"name":"{{name}}","padding":"{{padding}}"},"queue":"{{queue}}"}]"""
            );
            return Task.CompletedTask;
        }
    }

    /// <summary>Enqueues a job without the producer, which may be waiting for a sick node.</summary>
    public void EnqueueThrough(ClusterNode node)
    {
        string id = $"{node.Call($"POST /v1/queues/{queue}/jobs", """{"type":"task","payload":{"name":"direct"}}""")["id"]}";
        _enqueues["direct"] = new Enqueue("direct", Clock.Now, Clock.Now, "enqueued", id);
    }

    public bool UsesOnly(ClusterNode node)
    {
        // The peer of a dual-stack socket is shown as [::ffff:10.0.0.1]:8080.
        string[] sockets = network.Run(host, "ss -Htnp state established").Replace("]", "", StringComparison.Ordinal).Split('\n');
        return sockets.All(socket => socket.Contains(node.Address.Authority, StringComparison.Ordinal))
            && _processes.All(process => sockets.Any(socket => socket.Contains($"pid={process.Id},", StringComparison.Ordinal)));
    }

    private bool HasStarted(string? id) => id is not null && _firstStarts.ContainsKey(id);

    public bool HasFinishedJob(double sentAfter, ClusterNode node) =>
        Enqueues.Where(call => call.SentAt > sentAfter && HasStarted(call.Id)).MinBy(call => _firstStarts[call.Id!]) is { } first
        && node.TryGet($"/v1/jobs/{first.Id}?consistency=stale", out byte[] job)
        && $"{JsonNode.Parse(job)!["state"]}" == "succeeded";

    /// <summary>Returns the duration of the longest call, including those that have not ended.</summary>
    public double ProducerWait(double since) => Enqueues.Max(call => (call.EndedAt ?? Clock.Now) - Math.Max(call.SentAt, since));

    /// <summary>Returns the longest time in which no job started, or for which a confirmed job has waited to start.</summary>
    public double WorkerWait(double since) =>
        Enqueues
            .Where(call => call.Id is not null)
            .Select(call => _firstStarts.GetValueOrDefault(call.Id!, Clock.Now) - Math.Max(call.EndedAt!.Value, since))
            .Append(Clock.LongestGap(_firstStarts.Values, since, Clock.Now))
            .Max();

    public void StopProducing() => Interlocked.Exchange(ref _load, null)?.Dispose();

    /// <summary>Waits until the queue is empty, stops the programs, and returns what is wrong with their jobs.</summary>
    public IEnumerable<string> Finish(ClusterNode node)
    {
        Clock.Await($"the calls of {queue} have ended", () => Enqueues.All(call => call.EndedAt is not null));
        Clock.Await($"the jobs of {queue} have finished", () => node.CountJobs(queue, "ready", "scheduled", "leased") == 0);
        Dispose();
        ILookup<string, JsonNode> jobs = List(node).ToLookup(job => $"{job["payload"]!["name"]}");
        return
        [
            .. Enqueues
                .Where(call => !IsCorrect(call, [.. jobs[call.Name]]))
                .Select(call => $"{call} has the jobs [{string.Join(", ", jobs[call.Name].Select(job => job.ToJsonString()))}]"),
            .. _runs.CountBy(run => run).Where(run => run.Value > 1).Select(run => $"the lease {run.Key} ran {run.Value} times"),
        ];
    }

    public void Dispose()
    {
        try
        {
            StopProducing();
        }
        finally
        {
            foreach (Process process in _processes)
            {
                process.Kill();
                process.WaitForExit(); // also waits for the remaining events
                process.Dispose();
            }

            _processes.Clear();
        }
    }

    private bool IsCorrect(Enqueue call, JsonNode[] jobs) =>
        jobs switch
        {
            [] => call.Id is null,
            [var job] => (call.Outcome == "unknown" || call.Id == $"{job["id"]}")
                && $"{job["state"]}" == "succeeded"
                && HasStarted($"{job["id"]}"),
            _ => false,
        };

    private IEnumerable<JsonNode> List(ClusterNode node)
    {
        for (string? cursor = ""; cursor is not null; )
        {
            JsonNode page = node.Call($"GET /v1/jobs?queue={queue}&limit=1000&fields=id,state,payload{cursor}");
            foreach (JsonNode? job in page["jobs"]!.AsArray())
                yield return job!;
            cursor = page["next"] is { } next ? $"&cursor={Uri.EscapeDataString($"{next}")}" : null;
        }
    }

    private Process Launch(string directory, params string[] arguments)
    {
        string script = $"exec nsenter --net={network.Namespace(host)} \"$@\" 2>\"$0\"";
        var start = new ProcessStartInfo(
            "/bin/sh",
            ["-c", script, $"{directory}/{queue}-{arguments[0]}.log", .. command, .. arguments]
        )
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
            Environment = { ["RAFTQUEUE_SERVER"] = string.Join(',', network.Endpoints.Select(node => node.Http)) },
        };
        Process process = Process.Start(start)!;
        _processes.Add(process);
        process.OutputDataReceived += (_, line) => Record(JsonNode.Parse(line.Data ?? "{}")!);
        process.BeginOutputReadLine();
        return process;
    }

    private void Record(JsonNode message)
    {
        string? id = (string?)message["id"];
        switch ((string?)message["event"])
        {
            case "result":
                Enqueue call = _enqueues[$"{message["name"]}"];
                _enqueues[call.Name] = call with { EndedAt = Clock.Now, Outcome = $"{message["outcome"]}", Id = id };
                break;
            case "started":
                _firstStarts.TryAdd(id!, Clock.Now);
                _runs.Enqueue((id!, $"{message["fence"]}"));
                break;
            default:
                break;
        }
    }
}
