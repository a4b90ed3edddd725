using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;

namespace RaftQueue.Releases;

/// <summary>One round of all features. Its name begins the names of its queues, schedules, limits and tokens.</summary>
internal sealed class Stage(string name, Recording recording, Api api)
{
    /// <summary>The type of jobs that only add volume, and are saved only in lists.</summary>
    public const string FillerType = "filler";

    public const long HourMs = 3_600_000;
    public const long WeekMs = 7 * 24 * HourMs;

    /// <summary>A backoff that outlasts the generator.</summary>
    public const string SlowRetry = "'retry':{'backoff':'fixed','baseMs':3600000,'jitter':0}";

    public Api Api => api;

    public Recording Recording => recording;

    public int Version { get; } = (int)api.Get("/v1/cluster")["clusterVersion"]!;

    /// <summary>Whether the stage follows the backup, so that it is never restored and immediately precedes the kill.</summary>
    public bool IsTail => name == "tail";

    public static string TokenOf(JsonNode leased) => (string)leased["lease"]!["token"]!;

    public static string Time(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    public string Name(string label) => $"{name}-{label}";

    /// <summary>Saves a value by which tests find a feature.</summary>
    public string Remember(string label, string value)
    {
        recording.Names.Add(Name(label), value);
        return value;
    }

    /// <summary>Creates a queue, and returns its name.</summary>
    public string Queue(string label, string settings = $"'defaults':{{{SlowRetry}}}")
    {
        api.Call("PUT", $"/v1/queues/{Name(label)}", settings);
        return Name(label);
    }

    /// <summary>Creates a queue in another shard than that of the given queue.</summary>
    public string QueueApartFrom(string queue, string label) => QueueWhere(label, shard => shard != ShardOf(queue));

    public string QueueBeside(string queue, string label) => QueueWhere(label, shard => shard == ShardOf(queue));

    /// <summary>Enqueues a job whose type is its label, and returns its id.</summary>
    public string Enqueue(string queue, string label, string fields = "'payload':null") =>
        Remember(label, (string)api.Post($"/v1/queues/{queue}/jobs", $"'type':'{label}',{fields}")["id"]!);

    /// <summary>Leases a job that must be the next of its queue, and returns its token.</summary>
    public string Lease(string queue, string id)
    {
        JsonNode leased = api.Lease(queue)[0];
        return (string?)leased["id"] == id ? TokenOf(leased) : throw new InvalidOperationException($"Expected {id}: {leased}");
    }

    /// <summary>Enqueues a job, leases it, and ends the lease with the verb. Returns the job's id.</summary>
    public string Run(string queue, string label, string verb, string? outcome = null, string fields = "'payload':null")
    {
        string id = Enqueue(queue, label, fields);
        api.Report(verb, Lease(queue, id), outcome);
        return id;
    }

    public void Probe(string path) => recording.Probes.Add(new Request("GET", path));

    public void Probe(string path, string fields) => recording.Probes.Add(new Request("POST", path, Api.Json(fields)));

    private static int ShardOf(string queue) => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), SavedState.Shards).Value;

    private string QueueWhere(string label, Func<int, bool> fits) =>
        Queue(Enumerable.Range(1, 100).Select(number => $"{label}{number}").First(each => fits(ShardOf(Name(each)))));
}
