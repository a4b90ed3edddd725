using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Releases;

namespace RaftQueue.Server.Tests.Releases;

public sealed partial class SavedReleaseTests
{
    private static readonly string[] ReportedScheduleFields =
    [
        "name",
        "paused",
        "nextRuns",
        "lastJob",
        "lastError",
        "etag",
        "ended",
    ];

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task SchedulesKeepTheirNextRunsThroughTheUpgradeAndConditionalWrites(string version, bool isRestored)
    {
        await using var release = new OpenedRelease(version, isRestored);
        await release.StartAsync();
        JsonNode[] schedules = [.. SavedItems(release, "schedules")];
        Assert.NotEmpty(schedules);
        foreach (JsonNode saved in schedules)
            Assert.Equal(release.Saved.ClusterVersion > AutomaticVersion, AssertNextRunsAreKept(release.Api, saved) is not null);

        Upgrade(release);
        foreach (JsonNode saved in schedules)
        {
            string? etag = Assert.Single(release.Nodes.Select(node => AssertNextRunsAreKept(node, saved)).Distinct());
            Assert.NotNull(etag);
            Assert.Equal((string?)saved["etag"] ?? etag, etag);
            var put = new Request("PUT", PathOf(saved), WithLaterEnd(saved)) { IfMatch = $"\"{etag}\"" };
            release.Api.Call(put with { IdempotencyKey = $"end-{saved["name"]}" });
            Assert.NotEqual(etag, AssertNextRunsAreKept(release.Api, saved));
            Assert.Equal(412, release.Api.Send(put).Status);
        }

        release.Advance(Hour);
        AssertSchedulesHaveFired(release);
    }

    private static string PathOf(JsonNode schedule) => $"/v1/schedules/{schedule["name"]}";

    /// <summary>Returns the schedule's etag, if it has one.</summary>
    private static string? AssertNextRunsAreKept(Api node, JsonNode saved)
    {
        JsonNode schedule = node.Get(PathOf(saved));
        bool hasEnded = ((string)saved["name"]!).EndsWith("-ended", StringComparison.Ordinal);
        Assert.Equal(hasEnded, saved["nextRuns"]!.AsArray().Count == 0);
        Assert.Equal(saved["nextRuns"]!.ToJsonString(), schedule["nextRuns"]!.ToJsonString());
        Assert.Equal((bool)saved["paused"]!, (bool)schedule["paused"]!);
        Assert.Equal(hasEnded ? true : null, (bool?)schedule["ended"]);
        return (string?)schedule["etag"];
    }

    /// <summary>Returns a definition that differs from the saved one, but has the same next runs.</summary>
    private static string WithLaterEnd(JsonNode saved)
    {
        JsonObject definition = saved.DeepClone().AsObject();
        foreach (string field in ReportedScheduleFields)
            definition.Remove(field);
        definition["endAt"] = (string?)saved["endAt"] is { } end
            ? DateTimeOffset
                .Parse(end, CultureInfo.InvariantCulture)
                .AddMilliseconds(1)
                .ToString("O", CultureInfo.InvariantCulture)
            : "2200-01-01T00:00:00Z";
        return definition.ToJsonString();
    }
}
