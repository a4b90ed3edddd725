using System.Text.Json.Nodes;
using RaftQueue.Releases;

namespace RaftQueue.Server.Tests.Releases;

/// <summary>Acks every job of a release, without an operator's help except where the release asked for it.</summary>
internal sealed class Drain(OpenedRelease release)
{
    private static readonly string[] UnfinishedStates = ["scheduled", "blocked", "ready", "leased"];

    private readonly Api _api = release.Api;

    public void CompleteEvents()
    {
        foreach (JsonNode job in _api.Jobs("state=blocked").Where(job => job["external"] is not null))
            _api.Post($"/v1/jobs/{job["id"]}/complete", "'result':'approved'");
        Api.WaitUntil("the event has reached its dependents", () => !_api.Jobs("state=blocked").Any(AwaitsEvent));

        static bool AwaitsEvent(JsonNode job) => (string?)job["type"] == "awaits-event";
    }

    /// <summary>Runs jobs until none is unfinished, and returns their ids in the order of their leases.</summary>
    public List<string> RunAll()
    {
        RemoveIntendedObstacles();
        release.Advance(TimeSpan.FromDays(1)); // the backoffs of the leases that have expired
        var ran = new List<string>();
        JsonNode[] unfinished = [];
        try
        {
            Api.WaitUntil("every job has finished", () =>
            {
                unfinished = [.. _api.Get("/v1/queues?limit=1000")["queues"]!.AsArray().Where(HasUnfinishedJobs)!];
                foreach (JsonNode queue in unfinished.Where(queue => (int)queue["counts"]!["ready"]! > 0))
                    ran.AddRange(RunReadyJobs((string)queue["name"]!));
                return unfinished.Length == 0;
            });
        }
        catch (TimeoutException)
        {
            Assert.Fail(string.Join('\n', unfinished.Select(queue => $"{queue["name"]}: {queue["counts"]!.ToJsonString()}")));
        }

        return ran;
    }

    private static bool HasUnfinishedJobs(JsonNode? queue) => UnfinishedStates.Any(state => (int)queue!["counts"]![state]! > 0);

    /// <summary>Ends the pause, the limit that allows no job, and the delays until the next century.</summary>
    private void RemoveIntendedObstacles()
    {
        foreach (string stage in release.Stages)
        {
            _api.Post($"/v1/queues/{stage}-paused/resume");
            _api.Call("DELETE", $"/v1/limits/{stage}-closed");
        }

        foreach (JsonNode job in _api.Jobs("state=scheduled").Where(job => (string?)job["type"] == "scheduled"))
            _api.Call("PATCH", $"/v1/jobs/{job["id"]}", "'delayMs':0");
    }

    private IEnumerable<string> RunReadyJobs(string queue)
    {
        JsonArray jobs = _api.Post("/v1/leases", $"'queues':['{queue}'],'worker':'drain','maxJobs':500")["jobs"]!.AsArray();
        if (jobs.Count == 0)
            return [];
        string acks = string.Join(',', jobs.Select(job => $"{{'token':'{job!["lease"]!["token"]}'}}"));
        JsonArray results = _api.Post("/v1/leases/ack", $"'acks':[{acks}]")["results"]!.AsArray();
        Assert.All(results, result => Assert.Equal("ok", (string?)result!["status"]));
        return jobs.Select(job => (string)job!["id"]!);
    }
}
