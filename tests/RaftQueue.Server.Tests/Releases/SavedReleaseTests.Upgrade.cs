using System.Text.Json.Nodes;
using RaftQueue.Primitives;
using RaftQueue.Releases;

namespace RaftQueue.Server.Tests.Releases;

public sealed partial class SavedReleaseTests
{
    /// <summary>Longer than the two weeks for which the releases keep a dead job.</summary>
    private static readonly TimeSpan Absence = TimeSpan.FromDays(15);

    /// <summary>The types of the dead jobs that have a <c>keepDeadMs</c>, or did not die of a failure.</summary>
    private static readonly string[] RemovedDeadTypes =
    [
        "dead-kept",
        "dead-expired",
        "event-rejected",
        "event-timed-out",
        "moved-rejected-event",
    ];

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task AfterTheUpgradeKeysHoldDeadJobsStayAndEveryWaitingJobRuns(string version, bool isRestored)
    {
        await using var release = new OpenedRelease(version, isRestored);
        await release.StartAsync();
        Upgrade(release);
        if (isRestored)
            AssertLeasesHaveExpired(release);
        // An old key that lacks a field says nothing about the rest of its payload, so it stops no job.
        bool hasOldKeys = release.Saved.ClusterVersion < 5;
        ILookup<bool, Exchange> byLacksField = release.Saved.Exchanges.ToLookup(saved =>
            hasOldKeys && IsProbeOf(saved, "unique-by-missing")
        );
        await AssertSavedResponsesAsync(release, byLacksField[false]);
        Assert.All(byLacksField[true], saved => Assert.Equal(201, release.Api.Send(saved.Request).Status));
        AssertOldKeysCompareTypes(release);
        var drain = new Drain(release);
        drain.CompleteEvents();
        (string Holder, string Successor)[] versions = isRestored ? [] : [.. ReplaceRunningJobs(release)];

        release.Advance(Absence);
        JsonNode[] kept = await AssertFailedJobsStayAsync(release);
        AssertKeysStillHold(release);

        foreach (JsonNode job in kept.Where(job => (string?)job["reason"] != "dependency"))
            release.Api.Post($"/v1/jobs/{job["id"]}/retry");
        List<string> ran = drain.RunAll();
        Assert.Empty(SavedItems(release, "jobs").Where(MustRun).Concat(kept).ExceptBy(ran, IdOf).Select(Describe));
        Assert.All(versions, pair => Assert.Equal([pair.Holder, pair.Successor], ran.Intersect([pair.Holder, pair.Successor])));
        AssertGroupsRanInOrder(release, ran);
    }

    private static string IdOf(JsonNode job) => (string)job["id"]!;

    private static string Describe(JsonNode job) => $"{job["type"]} in {job["queue"]}";

    private static bool IsProbeOf(Exchange saved, string type) =>
        saved.Request.Method == "POST" && (string?)saved.Response?["type"] == type;

    /// <summary>Returns whether a saved job is unfinished, and neither is cancelled nor expires during the absence.</summary>
    private static bool MustRun(JsonNode job) =>
        job["finishedAt"] is null
        && job["external"] is null
        && (string?)job["type"] is not ("cancel-requested" or "all-options" or "mail")
        && !((string)job["queue"]!).Contains("-sqs", StringComparison.Ordinal);

    private static void Upgrade(OpenedRelease release)
    {
        var upgrade = new Request("POST", "/v1/cluster/upgrade");
        Api.WaitUntil("the upgrade succeeds", () => release.Api.Send(upgrade).Status == 200);
        foreach (Api node in release.Nodes)
            Api.WaitUntil("the version has risen", () =>
                (int?)node.Get("/v1/cluster")["clusterVersion"] == ClusterVersions.Newest
            );
    }

    private static void AssertOldKeysCompareTypes(OpenedRelease release)
    {
        foreach (string stage in release.Stages)
        {
            JsonNode other = release.Api.Post($"/v1/queues/{stage}-unique-by/jobs", "'type':'erase','payload':{'customer':7}");
            Assert.Equal(
                new[] { release.Saved.Names[$"{stage}-unique-by-number"], IdOf(other) }.Order(StringComparer.Ordinal),
                release.Api.Jobs($"queue={stage}-unique-by&uniqueKey=%5B7%5D").Select(IdOf).Order(StringComparer.Ordinal)
            );
        }
    }

    private static IEnumerable<(string Holder, string Successor)> ReplaceRunningJobs(OpenedRelease release)
    {
        foreach (string stage in release.Stages)
        {
            string holder = release.Saved.Names[$"{stage}-unique-leased"];
            const string Replace = "'payload':'latest','unique':{'key':'running','onConflict':'replace'}";
            string successor = IdOf(release.Api.Post($"/v1/queues/{stage}-unique-running/jobs", Replace));
            Assert.Equal("blocked", (string?)release.Api.Job(successor)["state"]);
            yield return (holder, successor);
        }
    }

    /// <summary>Returns the jobs that had died of failures, or of a dependency that had.</summary>
    private static async Task<JsonNode[]> AssertFailedJobsStayAsync(OpenedRelease release)
    {
        ILookup<bool, JsonNode> byIsRemoved = SavedItems(release, "jobs")
            .Where(job => (string?)job["state"] == "dead")
            .DistinctBy(IdOf)
            .ToLookup(job => RemovedDeadTypes.Contains((string?)job["type"]));
        Assert.NotEmpty(byIsRemoved[true]);
        Assert.NotEmpty(byIsRemoved[false]);
        foreach (JsonNode job in byIsRemoved[true])
            Api.WaitUntil($"{Describe(job)} is removed", () =>
                release.Api.Send(new("GET", $"/v1/jobs/{IdOf(job)}")).Status == 404
            );
        Api.WaitUntil("the leases have expired", () => release.Api.Jobs("state=leased").Length == 0);

        string[] paths = [.. byIsRemoved[false].Select(job => $"/v1/jobs/{IdOf(job)}")];
        await AssertSavedResponsesAsync(
            release,
            release.Saved.Exchanges.Where(saved =>
                paths.Any(path => saved.Request.Path.StartsWith(path, StringComparison.Ordinal))
            )
        );
        return [.. byIsRemoved[false]];
    }

    private static void AssertKeysStillHold(OpenedRelease release)
    {
        string[] explicitKeys = ["retrying", "until-leased", "ready", "replaced"];
        string[] derivedKeys = ["by-number", "by-text", "by-both", "by-null"];
        if (release.Saved.ClusterVersion >= 5)
            derivedKeys = [.. derivedKeys, "by-missing"];
        foreach (string holder in explicitKeys.Concat(derivedKeys))
        {
            Exchange[] probes = [.. release.Saved.Exchanges.Where(saved => IsProbeOf(saved, $"unique-{holder}"))];
            Assert.Equal(release.Stages.Length, probes.Length);
            Assert.All(probes, saved => Assert.Equal(IdOf(saved.Response!), IdOf(release.Api.Call(saved.Request))));
        }
    }

    /// <summary>The retried head of the group <c>dead</c> returns to its place, ahead of the job that had its slot.</summary>
    private static void AssertGroupsRanInOrder(OpenedRelease release, List<string> ran)
    {
        foreach (string group in release.Stages.SelectMany(stage => new[] { $"{stage}-group-dead", $"{stage}-group-retrying" }))
        {
            string[] ids =
            [
                .. new[] { group, $"{group}-1", $"{group}-2", $"{group}-3" }.Select(name => release.Saved.Names[name]),
            ];
            Assert.Equal(ids, ran.Intersect(ids));
        }
    }
}
