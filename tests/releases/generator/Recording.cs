using System.Text.Json.Nodes;

namespace RaftQueue.Releases;

/// <summary>Collects what the features have stored, and reads it back.</summary>
/// <param name="api">The node that is read. It must never see an access token, so that it reports the stored time of use.</param>
/// <param name="probed">The node that receives the probes.</param>
internal sealed class Recording(Api api, Api probed)
{
    private const int MaxCaptures = 10;

    public Dictionary<string, string> Names { get; } = [];

    public List<string> Effects { get; } = [];

    /// <summary>Requests that change no job, but reveal state that no list shows, such as a key that is held.</summary>
    public List<Request> Probes { get; } = [];

    /// <summary>Reads everything until two readings agree, so that no message between shards and no probe changes it.</summary>
    public SavedState Capture()
    {
        int version = (int)api.Get("/v1/cluster")["clusterVersion"]!;
        Exchange[] previous = ReadAll();
        for (int count = 1; ; count++)
        {
            Exchange[] current = ReadAll();
            string[] differences = [.. previous.Zip(current).SelectMany(pair => Differences(pair.First, pair.Second))];
            if (differences.Length == 0 && previous.Length == current.Length)
                return new SavedState(version, KilledAtMs: 0, current, new(Names), [.. Effects], Hashes: []);
            if (count == MaxCaptures)
                throw new InvalidOperationException($"The state keeps changing:\n{string.Join('\n', differences.Take(20))}");
            previous = current;
        }

        static IEnumerable<string> Differences(Exchange first, Exchange second) => new Comparison(first, second).Differences();
    }

    private static IEnumerable<JsonNode> Items(Exchange list, string name) =>
        list.Response!["next"] is null
            ? list.Response[name]!.AsArray().Select(item => item!)
            : throw new InvalidOperationException($"{list.Request} has several pages.");

    private Exchange[] ReadAll()
    {
        // Probes leave audit entries and times of use. They therefore precede the reads here, and follow them in a test.
        Exchange[] probes = [.. Probes.Select(probed.Send)];
        List<Exchange> all = [];
        Read("/v1/dead/reasons");
        foreach (JsonNode queue in Items(Read("/v1/queues?limit=1000"), "queues"))
        {
            foreach (JsonNode listed in Items(Read($"/v1/jobs?queue={queue["name"]}&limit=1000"), "jobs"))
            {
                if ((string?)listed["type"] != Stage.FillerType)
                    ReadJob($"/v1/jobs/{listed["id"]}");
            }
        }

        foreach (string list in new[] { "schedules", "limits", "quotas", "tokens", "audit" })
            Read($"/v1/{list}?limit=1000");
        return [.. all, .. probes];

        void ReadJob(string path)
        {
            JsonNode job = Read(path).Response!;
            if (job["startedAt"] is not null || (int)job["attempt"]! > 0)
                Read($"{path}/logs");
            if (job["dependencies"] is JsonArray { Count: > 0 })
            {
                Read($"{path}/dependencies");
                Read($"{path}/flow");
            }
        }

        Exchange Read(string path)
        {
            all.Add(api.Send(new Request("GET", path)));
            return all[^1].Status == 200 ? all[^1] : throw new InvalidOperationException($"{path}: {all[^1].Response}");
        }
    }
}
