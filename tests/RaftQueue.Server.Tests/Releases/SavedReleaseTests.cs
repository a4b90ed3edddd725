using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Releases;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Releases;

/// <summary>Opens the directories and backups of real clusters of each release. See tests/releases/README.md.</summary>
[Trait("Category", "Long")]
public sealed partial class SavedReleaseTests(SavedReleaseTests.TodaysWorkers today)
    : IClassFixture<SavedReleaseTests.TodaysWorkers>
{
    private const int AutomaticVersion = 4;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    public static TheoryData<string, bool> Cases() => CasesOf(Releases());

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task TheDataOfAReleaseIsServedUnchangedAndItsWorkContinues(string version, bool isRestored)
    {
        await using var release = new OpenedRelease(version, isRestored);
        await release.StartAsync();
        int expected = Math.Max(AutomaticVersion, release.Saved.ClusterVersion);
        foreach (Api node in release.Nodes)
            Api.WaitUntil($"the version is {expected}", () => (int?)node.Get("/v1/cluster")["clusterVersion"] == expected);
        if (isRestored)
            AssertLeasesHaveExpired(release);
        await AssertSavedResponsesAsync(release, release.Saved.Exchanges);
        AssertSavedHashes(release);
        await AssertProtocolsContinueAsync(release);

        var steps = new UnfinishedSteps(release, today.Workers);
        steps.EndWaits();
        // Leases, sleeps and backoffs last an hour, and a backoff follows the end of a lease.
        release.Advance(Hour);
        Api.WaitUntil("the leases have expired", () => release.Api.Jobs("state=leased").Length == 0);
        AssertSchedulesHaveFired(release);
        release.Advance(Hour);
        await Task.WhenAll(Workers.Languages.Select(language => InThread(() => steps.Finish(language))));
        Assert.All(release.Nodes, node => Assert.Equal(expected, (int?)node.Get("/v1/cluster")["clusterVersion"]));
    }

    private static IEnumerable<string> Releases()
    {
        IEnumerable<string> earlier = File.ReadLines(Path.Combine(SourceTree.Root, "tests/previous-release.txt"))
            .Where(line => !line.StartsWith('#'))
            .Select(line => line.Split(' ')[0]);
        return Directory.GetDirectories(OpenedRelease.DataFolder).Select(path => Path.GetFileName(path)).Union(earlier);
    }

    private static TheoryData<string, bool> CasesOf(IEnumerable<string> releases)
    {
        var cases = new TheoryData<string, bool>();
        foreach (string release in releases)
        {
            cases.Add(release, false);
            cases.Add(release, true);
        }

        return cases;
    }

    private static Task InThread(Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static IEnumerable<JsonNode> SavedItems(OpenedRelease release, string list) =>
        release
            .Saved.Exchanges.Where(saved => saved.Request.Path.StartsWith($"/v1/{list}?", StringComparison.Ordinal))
            .SelectMany(saved => saved.Response![list]!.AsArray())!;

    /// <summary>Each node serves a third of the reads. The other requests follow, because they leave audit entries.</summary>
    private static async Task AssertSavedResponsesAsync(OpenedRelease release, IEnumerable<Exchange> expected)
    {
        ILookup<bool, Exchange> byIsRead = expected.ToLookup(saved => saved.Request is { Method: "GET", Token: null });
        var differences = new ConcurrentQueue<string>();
        await Task.WhenAll(
            release.Nodes.Select((node, index) => InThread(() => Compare(node, byIsRead[true].Where((_, i) => i % 3 == index))))
        );
        Compare(release.Api, byIsRead[false]);
        Assert.True(differences.IsEmpty, $"{differences.Count} differences:\n{string.Join('\n', differences.Take(40))}");

        void Compare(Api node, IEnumerable<Exchange> exchanges)
        {
            foreach (Exchange saved in exchanges)
            {
                foreach (string difference in new Comparison(saved, node.Send(saved.Request), release.IsRestored).Differences())
                    differences.Enqueue(difference);
            }
        }
    }

    /// <summary>The replayed log must produce the same state as in the release, including what no response shows.</summary>
    private static void AssertSavedHashes(OpenedRelease release)
    {
        foreach ((int shard, SavedState.StateHash saved) in release.Saved.Hashes.Index())
        {
            JsonNode status = release.Api.Get($"/v1/cluster?hashAt={saved.Index}");
            Assert.Equal(saved.Hash, (string?)status["shards"]![shard]!["stateHash"]?["hash"]);
        }
    }

    /// <summary>Checks the fields that <see cref="Comparison"/> cannot compare after a restore.</summary>
    private static void AssertLeasesHaveExpired(OpenedRelease release)
    {
        Api.WaitUntil("the leases have expired", () => release.Api.Jobs("state=leased").Length == 0);
        JsonNode[] leased = [.. SavedItems(release, "jobs").Where(job => job["lease"] is not null)];
        Assert.NotEmpty(leased);
        foreach (JsonNode saved in leased)
        {
            JsonNode job = release.Api.Job((string)saved["id"]!);
            bool isCancelled = (bool?)saved["cancelRequested"] == true;
            Assert.Equal(isCancelled ? "cancelled" : "expired", (string?)job["attempts"]!.AsArray()[^1]!["outcome"]);
            Assert.Equal((int)saved["failures"]! + (isCancelled ? 0 : 1), (int)job["failures"]!);
            Assert.Matches(isCancelled ? "cancelled" : "scheduled|ready", (string?)job["state"]);
        }
    }

    /// <summary>A lease from before the kill can be acked, and a Faktory job keeps the fields of its protocol.</summary>
    private static async Task AssertProtocolsContinueAsync(OpenedRelease release)
    {
        Dictionary<string, string> names = release.Saved.Names;
        foreach (string stage in release.Stages)
        {
            release.Api.Report("ack", names[$"{stage}-leased-token"]);
            Assert.Equal("succeeded", (string?)release.Api.Job(names[$"{stage}-leased"])["state"]);

            using FaktoryClient faktory = await FaktoryClient.ConnectAsync(
                release.FaktoryAddress,
                worker: "today",
                password: names[$"{stage}-token-rotated"]
            );
            JsonNode job = await faktory.FetchSoonAsync($"{stage}-faktory");
            Assert.Equal($"{stage}-ready", (string?)job["jid"]);
            Assert.Equal(7, (int?)job["custom"]!["tenant"]);
            Assert.Equal("+OK", await faktory.RequestAsync($$"""ACK {"jid":"{{stage}}-ready"}"""));
        }
    }

    private static void AssertSchedulesHaveFired(OpenedRelease release)
    {
        foreach (string stage in release.Stages)
        {
            JsonNode saved = SavedItems(release, "schedules").Single(schedule => (string?)schedule["name"] == $"{stage}-hourly");
            JsonNode[] jobs = [];
            Api.WaitUntil("the schedule has fired", () => (jobs = release.Api.Jobs($"queue={saved["queue"]}")).Length > 0);
            Assert.Equal((string?)saved["nextRuns"]![0], (string?)Assert.Single(jobs)["scheduledFor"]);
        }
    }

    /// <summary>Builds the TypeScript client once for all cases.</summary>
    public sealed class TodaysWorkers : IDisposable
    {
        internal Workers Workers { get; } = new(SourceTree.Root);

        public void Dispose() => Workers.Dispose();
    }
}
