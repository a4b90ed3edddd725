using System.Text.Json.Nodes;
using RaftQueue.Releases;

namespace RaftQueue.Server.Tests.Releases;

/// <summary>Uses what one stage has stored at cluster version 5, because equal responses do not prove that it works.</summary>
internal sealed class Version5Stage(OpenedRelease release, string stage)
{
    private readonly Api _api = release.Api;

    public void AssertPatchesContinue()
    {
        JsonNode job = LeaseOnly($"{stage}-patched", Id("patched"));
        Assert.Equal("[1,2,3,4]", job["resumeState"]!["rows"]!.ToJsonString());
        _api.Report("release", TokenOf(job), "'resumePatch':[{'op':'add','path':'/rows/-','value':5}],'resumeSequence':1");
        Assert.Equal("[1,2,3,4,5]", Job("patched")["resumeState"]!["rows"]!.ToJsonString());
    }

    public void AssertOnlyTheOutdatedVersionIsSkipped()
    {
        JsonNode operation = Operate($"/v1/queues/{stage}-versions/redrive");
        Assert.Equal("""{"superseded":1}""", operation["skippedBy"]!.ToJsonString());
        Assert.Equal("dead", (string?)Job("version-outdated")["state"]);
        AssertRunInOrder("versions", "version-latest");
    }

    public void AssertDeadLetterReturnsWithItsSchedule()
    {
        Operate("/v1/jobs/bulk", $"'action':'return','filter':{{'queue':'{Job("backfilled-letter")["queue"]}'}}");
        JsonNode job = Assert.Single(_api.Lease($"{stage}-backfilled", "'maxJobs':10"));
        Assert.Equal($"{stage}-backfilled", (string?)job["schedule"]);
        Assert.Equal("2020-07-01T00:00:00.000Z", (string?)job["scheduledFor"]);
    }

    public void AssertOnlyTheSqsQueueIsPermanent()
    {
        Operate($"/v1/queues/{stage}-sqs-permanent/purge");
        Operate($"/v1/queues/{stage}-sqs-temporary/purge");
        WaitUntilRemoved($"/v1/queues/{stage}-sqs-temporary");
        Assert.Empty(_api.Jobs($"queue={stage}-sqs-permanent"));
        string send = Api.Json($"'QueueUrl':'{stage}-sqs-permanent','MessageBody':'today'");
        Assert.Equal(200, _api.Send(new("POST", "/", send) { SqsAction = "SendMessage" }).Status);
    }

    public void AssertLimitKeepsItsTag()
    {
        var put = new Request("PUT", $"/v1/limits/{stage}-conditional", Api.Json("'concurrency':3"))
        {
            IfMatch = release.Saved.Names[$"{stage}-limit-etag"],
        };
        Assert.Equal(200, _api.Send(put).Status);
        Assert.Equal(412, _api.Send(put).Status);
    }

    public void AssertSharedResultOutlastsItsJob()
    {
        string source = $"/v1/jobs/{Id("shared-source")}";
        string result = (string)Saved(source)["result"]!;
        WaitUntilRemoved(source);
        foreach (string label in new[] { "shared-near", "shared-far" })
        {
            JsonNode job = LeaseOnly((string)Job(label)["queue"]!, Id(label));
            Assert.Equal(result, (string?)job["dependencies"]![0]!["result"]);
        }
    }

    public void AssertCompletedEventStays()
    {
        // This job of the same shard finished later, so the event would be gone too if it had the same retention.
        WaitUntilRemoved($"/v1/jobs/{Id("event-witness")}");
        Assert.Equal("ada", (string?)Job("event-completed")["result"]!["by"]);
    }

    /// <param name="areHeld">Whether fewer than the keys' seven days have passed.</param>
    public void AssertDeduplicationKeys(bool areHeld)
    {
        foreach (string key in new[] { "removed", "waiting", "duplicate" })
        {
            if (areHeld)
                Assert.Equal(Id($"deduplicated-{key}"), Send(key));
            else
                Api.WaitUntil($"the key {key} has expired", () => Send(key) != Id($"deduplicated-{key}"));
        }

        string? Send(string key) =>
            (string?)
                _api.Post($"/v1/queues/{stage}-deduplicated/jobs", $"'jobs':[{{'deduplicationKey':'{key}'}}]")["jobs"]![0]!["id"];
    }

    /// <summary>Each job must be the only one that the queue offers at its turn.</summary>
    public void AssertRunInOrder(string queue, params string[] labels)
    {
        foreach (string label in labels)
            _api.Report("ack", TokenOf(LeaseOnly($"{stage}-{queue}", Id(label))));
    }

    public void FreePostponingQueue() => AssertRunInOrder("postponed", "postpones");

    public void AssertPostponedRunFollows()
    {
        JsonNode job = Assert.Single(_api.Lease($"{stage}-postponed", "'maxJobs':10"));
        Assert.Equal((string)SavedSchedule("postponed")["startAt"]!, (string?)job["scheduledFor"]);
    }

    public void AssertSchedulesEnd()
    {
        string[] runs = [.. SavedSchedule("monthly")["nextRuns"]!.AsArray().Select(run => (string)run!)];
        Assert.Equal(2, runs.Length);
        Api.WaitUntil("the monthly schedule has fired", () => _api.Jobs($"queue={stage}-monthly").Length >= runs.Length);
        Assert.True((bool?)_api.Get($"/v1/schedules/{stage}-monthly")["ended"]);
        Assert.Equal(
            runs,
            _api.Jobs($"queue={stage}-monthly").Select(job => (string)job["scheduledFor"]!).Order(StringComparer.Ordinal)
        );
        Assert.Equal((string?)SavedSchedule("ended")["lastJob"], (string?)Assert.Single(_api.Jobs($"queue={stage}-ended"))["id"]);
    }

    public void AssertUnreadMessagesStay()
    {
        WaitUntilRemoved($"/v1/jobs/{Id("unread-none")}");
        WaitUntilRemoved($"/v1/jobs/{Id("event-completed")}");
        foreach (string label in new[] { "unread-later", "unread-skipped" })
        {
            Assert.Equal(1, (int?)Job(label)["unreadMessages"]);
            string path = $"/v1/jobs/{Id(label)}/messages";
            Exchange saved = release.Saved.Exchanges.Single(exchange => exchange.Request.Path == path);
            Assert.Empty(new Comparison(saved, _api.Send(saved.Request), release.IsRestored).Differences());
        }
    }

    public void AssertGroupIsHeldUntilItsRetry()
    {
        Assert.True((bool?)Job("held")["holdsGroup"]);
        Assert.Empty(_api.Post("/v1/leases", $"'queues':['{stage}-held'],'worker':'http'")["jobs"]!.AsArray());
        _api.Post($"/v1/jobs/{Id("held")}/retry");
        AssertRunInOrder("held", "held", "held-1", "held-2");
        Assert.Equal(0, (int?)_api.Get($"/v1/queues/{stage}-held")["heldGroups"] ?? 0);
    }

    private static string TokenOf(JsonNode leased) => (string)leased["lease"]!["token"]!;

    private string Id(string label) => release.Saved.Names[$"{stage}-{label}"];

    private JsonNode Job(string label) => _api.Job(Id(label));

    private JsonNode Saved(string path) => release.Saved.Exchanges.Single(saved => saved.Request.Path == path).Response!;

    private JsonNode SavedSchedule(string label) =>
        Saved("/v1/schedules?limit=1000")["schedules"]!.AsArray().Single(saved => (string?)saved!["name"] == $"{stage}-{label}")!;

    private JsonNode LeaseOnly(string queue, string id)
    {
        JsonNode job = Assert.Single(_api.Lease(queue, "'maxJobs':10"));
        Assert.Equal(id, (string?)job["id"]);
        return job;
    }

    private JsonNode Operate(string path, string? fields = null)
    {
        string operation = $"/v1/operations/{_api.Post(path, fields)["operation"]}";
        Api.WaitUntil($"{operation} is done", () => (string?)_api.Get(operation)["state"] == "done");
        return _api.Get(operation);
    }

    private void WaitUntilRemoved(string path) =>
        Api.WaitUntil($"{path} is removed", () => _api.Send(new("GET", path)).Status == 404);
}
