using System.Text.Json.Nodes;
using RaftQueue.Releases;

namespace RaftQueue.Server.Tests.Releases;

/// <summary>Lets today's workers finish the jobs that a release's workers began. See tests/releases/README.md.</summary>
internal sealed class UnfinishedSteps(OpenedRelease release, Workers workers)
{
    private static readonly string[] Effects =
    [
        "charge",
        "first",
        "last",
        "left",
        "page-0",
        "page-1",
        "page-2",
        "refund",
        "right",
    ];

    private static readonly string[] OldValues =
    [
        "first by old",
        "left by old",
        "right by old",
        "charge by old",
        "refund by old",
    ];

    /// <summary>The values that a job's wait returns, for each way of stopping.</summary>
    private static readonly Dictionary<string, string[]> Stops = new()
    {
        ["sleep"] = [],
        ["children"] = ["child by old", "child by new"],
        ["event"] = ["approved by new"],
        ["message"] = ["sent by old", "sent by new"],
        ["retry"] = [],
        ["death"] = [],
        ["crash"] = [],
        ["cursor"] = [],
    };

    private readonly Api _api = release.Api;

    /// <summary>Provides what the jobs wait for, except for time.</summary>
    public void EndWaits()
    {
        foreach ((string stop, string id) in Workers.Languages.SelectMany(JobsOf))
        {
            string other = (string)_api.Job(id)["payload"]!["queue"]!;
            if (stop == "children")
                _api.Report("ack", (string)_api.Lease(other)[0]["lease"]!["token"]!, "'result':'child by new'");
            if (stop == "event")
                _api.Post(
                    $"/v1/jobs/{_api.Jobs($"queue={other}&state=blocked").Single()["id"]}/complete",
                    "'result':'approved by new'"
                );
            if (stop == "message")
                _api.Post($"/v1/jobs/{id}/messages", "'name':'paid','payload':'sent by new'");
            if (stop == "death")
                _api.Post($"/v1/jobs/{id}/retry");
        }
    }

    public void Finish(string language)
    {
        using Child worker = workers.Start(language, "new", release.Stages.Select(stage => $"{stage}-steps-{language}"), _api);
        foreach ((string stop, string id) in JobsOf(language))
        {
            JsonNode job = null!;
            Api.WaitUntil($"the {language} job with a {stop} has finished", () =>
            {
                worker.RequireRunning();
                job = _api.Job(id);
                return job["finishedAt"] is not null || job["attempts"]!.AsArray().Any(HasFailedToday);
            });
            Assert.True((string?)job["state"] == "succeeded", $"{job}\n{worker.Log}");
            Assert.Equal([.. OldValues, .. Stops[stop], "last by new"], job["result"]!.AsArray().Select(value => (string?)value));
        }

        worker.Kill();
        ILookup<string, string> performed = release
            .Saved.Effects.Concat(worker.Output)
            .Select(line => line.Split(' '))
            .ToLookup(words => words[0], words => words[1]);
        Assert.All(JobsOf(language), job => Assert.Equal(Effects, performed[job.Id].Order(StringComparer.Ordinal)));

        static bool HasFailedToday(JsonNode? attempt) => (string?)attempt!["worker"] == "new" && attempt["error"] is not null;
    }

    private IEnumerable<(string Stop, string Id)> JobsOf(string language) =>
        from stage in release.Stages
        from stop in Stops.Keys
        where stop != "message" || release.Saved.ClusterVersion >= 3
        select (stop, release.Saved.Names[$"{stage}-steps-{language}-{stop}"]);
}
