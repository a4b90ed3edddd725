using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace RaftQueue.Releases.Features;

/// <summary>Lets the release's workers begin a job for each way of stopping midway, and then kills them.</summary>
internal static partial class StepFeatures
{
    /// <summary>Finds the cursor's position in a resume state.</summary>
    [GeneratedRegex("\"page\"\\D*(?<page>\\d)", RegexOptions.NonBacktracking)]
    private static partial Regex Cursor { get; }

    public static void Fill(Stage stage, Workers workers)
    {
        foreach (string language in Workers.Languages)
            Begin(stage, workers, language);
    }

    private static void Begin(Stage stage, Workers workers, string language)
    {
        Api api = stage.Api;
        string queue = stage.Queue($"steps-{language}", $"'defaults':{{'leaseMs':{Stage.HourMs},{Stage.SlowRetry}}}");
        string children = stage.QueueBeside(queue, $"children-{language}");
        string events = stage.QueueApartFrom(queue, $"events-{language}");
        string[] stops = ["sleep", "children", "event", "retry", "death", "crash", "cursor"];
        Dictionary<string, string> ids = [];
        foreach (string stop in stage.Version >= 3 ? [.. stops, "message"] : stops)
        {
            string other = stop == "event" ? events : children;
            JsonNode job = api.Post($"/v1/queues/{queue}/jobs", $"'type':'saga','payload':{{'stop':'{stop}','queue':'{other}'}}");
            ids[stop] = stage.Remember($"steps-{language}-{stop}", (string)job["id"]!);
        }

        if (ids.TryGetValue("message", out string? receiver))
        {
            api.Post($"/v1/jobs/{receiver}/messages", "'name':'paid','payload':'sent by old'");
            stage.Probe($"/v1/jobs/{receiver}/messages");
        }

        using Child worker = workers.Start(language, "old", [queue], api);
        foreach ((string stop, string id) in ids)
        {
            Api.WaitUntil($"the {language} job {id} has reached its {stop}", () =>
            {
                worker.RequireRunning();
                return HasStopped(stop, api.Job(id));
            });
        }

        worker.Kill();
        stage.Recording.Effects.AddRange(worker.Output);
        api.Report("ack", Stage.TokenOf(api.Lease(children)[0]), "'result':'child by old'");
    }

    private static bool HasStopped(string stop, JsonNode job)
    {
        string? state = (string?)job["state"];
        if (state == "dead" && !(stop == "death" && job["error"]!.ToString().Contains("rejected", StringComparison.Ordinal)))
            throw new InvalidOperationException($"The job has died: {job}");
        string page = Cursor.Match(job["resumeState"]?.ToJsonString() ?? "").Groups["page"].Value;
        return stop switch
        {
            "sleep" or "retry" => state == "scheduled",
            "children" or "event" => state == "blocked",
            "death" => state == "dead",
            "message" => (int?)job["awaitMessage"]?["index"] == 1,
            "cursor" => job["progress"] is not null && page == "2",
            "crash" => job["progress"] is not null && page == "3",
            _ => throw new ArgumentException($"{stop} is not a way of stopping.", nameof(stop)),
        };
    }
}
