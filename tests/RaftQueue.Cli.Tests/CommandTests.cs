using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Models;

namespace RaftQueue.Cli.Tests;

/// <summary>Runs every command against three real nodes.</summary>
[Trait("Category", "Long")]
public sealed class CommandTests(LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public async Task AJobIsEnqueuedProcessedAndShown()
    {
        string id = (
            await cluster.CommandAsync(
                "enqueue",
                "way",
                """{"n":12345678901234567890,"f":1.0}""",
                "--priority",
                "3",
                "--type",
                "t",
                "--tag",
                "a",
                "--tag",
                "b"
            )
        ).Ok();
        JsonElement job = await cluster.JsonAsync("job", id);
        Assert.Equal("ready", job.GetProperty("state").GetString());
        Assert.Equal("""{"n":12345678901234567890,"f":1.0}""", job.GetProperty("payload").GetRawText());
        Assert.Equal(3, job.GetProperty("priority").GetInt32());
        Assert.Equal($"raftqueue {Primitives.Release.Version}", job.GetProperty("source").GetString());
        Assert.Contains("state:      ready", (await cluster.CommandAsync("job", id)).Ok(), StringComparison.Ordinal);
        Assert.Equal($"{id} succeeded", (await cluster.CommandAsync("work", "way", "--once", "--", "cat")).Ok());
        Assert.Equal(
            """{"n":12345678901234567890,"f":1.0}""",
            (await cluster.JsonAsync("job", id)).GetProperty("result").GetRawText()
        );
        Assert.Equal(1, await cluster.CountAsync("way", "succeeded"));
        Assert.Contains("way", (await cluster.CommandAsync("queues")).Ok(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task DependenciesOfAJobAreShown()
    {
        string[] parts =
        [
            (await cluster.CommandAsync("enqueue", "parts", "1")).Ok(),
            (await cluster.CommandAsync("enqueue", "parts", "2")).Ok(),
        ];
        string whole = (await cluster.CommandAsync("enqueue", "whole", "--depends-on", parts[0], "--depends-on", parts[1])).Ok();
        Assert.Contains(
            $"waits for:  {parts[0]}, {parts[1]}",
            (await cluster.CommandAsync("job", whole)).Ok(),
            StringComparison.Ordinal
        );
        Assert.Contains($"awaited by: {whole}", (await cluster.CommandAsync("job", parts[0])).Ok(), StringComparison.Ordinal);
        (await cluster.CommandAsync("job", "cancel", parts[1])).Ok();
        string dead = (await cluster.CommandAsync("job", whole)).Ok();
        Assert.Contains("state:      cancelled (dependency)", dead, StringComparison.Ordinal);
        Assert.Contains($"error:      dependency {parts[1]} was cancelled", dead, StringComparison.Ordinal);
        Assert.Contains($"waited for: {parts[0]}, {parts[1]}", dead, StringComparison.Ordinal);
    }

    /// <summary>
    /// Every CLI command must be able to read a payload with the maximum JSON nesting depth, even though responses wrap the
    /// payload in additional levels.
    /// </summary>
    [Fact]
    public async Task EveryCommandReadsAPayloadOfMaximumDepth()
    {
        string deep = new string('[', 64) + new string(']', 64);
        string id = (await cluster.CommandAsync("enqueue", "deep", deep)).Ok();
        Assert.NotEqual(0, (await cluster.CommandAsync("enqueue", "deep", $"[{deep}]")).Code);
        Assert.Contains(id, (await cluster.CommandAsync("jobs", "deep")).Ok(), StringComparison.Ordinal);
        Assert.Contains(id, (await cluster.CommandAsync("jobs", "deep", "--json")).Ok(), StringComparison.Ordinal);
        (await cluster.CommandAsync("schedules", "set", "deep", deep, "--every", "1h", "--queue", "deep")).Ok();
        Assert.Contains("deep", (await cluster.CommandAsync("schedules")).Ok(), StringComparison.Ordinal);
        Assert.Contains("deep", (await cluster.CommandAsync("schedules", "--json")).Ok(), StringComparison.Ordinal);
        Assert.Equal($"{id} succeeded", (await cluster.CommandAsync("work", "deep", "--once", "--", "cat")).Ok());
        Assert.Equal(deep, (await cluster.JsonAsync("job", id)).GetProperty("result").GetRawText());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task LeadershipCanBeTransferredToAnyNode(int node)
    {
        // Retry the command, because on a busy machine the leadership transfer may time out and be followed by an election.
        await Run.UntilAsync($"node {node} leads", async () =>
            (await cluster.CommandAsync("cluster", "leader", $"{node}")) is { Code: 0 } transfer
            && transfer.Ok() == $"node {node} leads"
            && await cluster.LeaderAsync() == node
        );
        Run.Result invalid = await cluster.CommandAsync("cluster", "leader", "4");
        Assert.Equal(2, invalid.Code);
        Assert.Contains("The members are 1, 2, 3", invalid.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ANodeIsAddedLeadsAndIsRemoved()
    {
        using var scratch = new Scratch();
        int port = Scratch.FreePorts(2);
        (string http, string peer) = ($"http://127.0.0.1:{port}", $"127.0.0.1:{port + 1}");
        JsonNode settings = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(cluster.Data, "node1.json")))!;
        JsonNode own = settings["RaftQueue"]!;
        (own["NodeId"], own["Join"], own["DataDirectory"], own["Http"], own["Peer"]) = (
            4,
            true,
            scratch.Path("node4"),
            http,
            peer
        );
        await File.WriteAllTextAsync(scratch.Path("node4.json"), settings.ToJsonString());
        using Process added = Run.Start(environment: null, "serve", "--config", scratch.Path("node4.json"));
        try
        {
            Assert.Equal(
                "node 4 is now a voting member",
                (await cluster.CommandAsync("cluster", "add", "4", "--peer", peer, "--http", http)).Ok()
            );
            Assert.Equal("node 4 leads", (await cluster.CommandAsync("cluster", "leader", "4")).Ok());
            Assert.Equal("node 4 is removed", (await cluster.CommandAsync("cluster", "remove", "4")).Ok());
            Assert.Equal(0, await Run.ExitAsync(added));
            Assert.Contains(
                "there is no node 4",
                (await cluster.CommandAsync("cluster", "remove", "4")).Error,
                StringComparison.Ordinal
            );
        }
        finally
        {
            added.Kill();
        }
    }

    [Fact]
    public async Task WorkPassesTheJobToTheCommandAndStoresItsResult()
    {
        string id = (await cluster.CommandAsync("enqueue", "text", "two words", "--text")).Ok();
        const string script =
            """printf '%s|%s|%s|%s|' "$(cat)" "$1" "$RAFTQUEUE_JOB_ID" "$RAFTQUEUE_ATTEMPT"; test "$RAFTQUEUE_FENCE" -gt 0 && printf fenced""";
        (await cluster.CommandAsync("work", "text", "--once", "--", "sh", "-c", script, "sh", "<{}>")).Ok();
        Assert.Equal(
            $"two words|<two words>|{id}|1|fenced",
            (await cluster.JsonAsync("job", id)).GetProperty("result").GetString()
        );
    }

    [Fact]
    public async Task AFailedCommandFailsTheAttemptWithTheTailOfStderr()
    {
        string id = (await cluster.CommandAsync("enqueue", "bad", "1", "--max-attempts", "1")).Ok();
        const string script = """head -c 10000 /dev/zero | tr '\0' x >&2; echo the end >&2; exit 3""";
        Run.Result work = await cluster.CommandAsync("work", "bad", "--once", "--", "sh", "-c", script);
        Assert.Equal(1, work.Code);
        JsonElement job = await cluster.JsonAsync("job", id);
        Assert.Equal("dead", job.GetProperty("state").GetString());
        string error = job.GetProperty("attempts")[0].GetProperty("error").GetString()!;
        Assert.Equal(4096, error.Length);
        Assert.EndsWith("xxthe end\n", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WorkExtendsTheLeaseOfALongJob()
    {
        string id = (await cluster.CommandAsync("enqueue", "slow", "1")).Ok();
        (await cluster.CommandAsync("work", "slow", "--once", "--lease-ms", "1500", "--", "sleep", "4")).Ok();
        JsonElement job = await cluster.JsonAsync("job", id);
        Assert.Equal("succeeded", job.GetProperty("state").GetString());
        Assert.Equal(1, job.GetProperty("attempt").GetInt32());
    }

    [Fact]
    public async Task WorkRunsAScheduledJobEarlyOnlyWithPullAhead()
    {
        string id = (await cluster.CommandAsync("enqueue", "ahead", "1", "--delay", "1h")).Ok();
        (await cluster.CommandAsync("work", "ahead", "--drain", "--", "true")).Ok();
        Assert.Equal("scheduled", (await cluster.JsonAsync("job", id)).GetProperty("state").GetString());
        (await cluster.CommandAsync("work", "ahead", "--drain", "--pull-ahead", "2h", "--", "true")).Ok();
        Assert.Equal("succeeded", (await cluster.JsonAsync("job", id)).GetProperty("state").GetString());
    }

    [Fact]
    public async Task ABackupBecomesANewCluster()
    {
        using var scratch = new Scratch();
        using var client = new RaftQueueClient(cluster.Http(1), cluster.Http(2));
        SavedWork work = await SavedWork.CreateAsync(client);
        string file = scratch.Path("monday.rq");
        Task<Run.Result> backup = cluster.CommandAsync("backup", file);
        while (!backup.IsCompleted)
            await client.EnqueueAsync("busy", new NewJob());
        (await backup).Ok();
        await work.WatchAsync(client);
        Assert.Equal([file], Directory.GetFiles(scratch.Directory));
        Assert.Contains("result: ok", (await Run.ToEndAsync("check", file)).Ok(), StringComparison.Ordinal);

        int port = Scratch.FreePorts(2);
        string config = UsageTests.Config(scratch, "copy", port);
        string cut = scratch.Path("cut.rq");
        await File.WriteAllBytesAsync(cut, (await File.ReadAllBytesAsync(file))[..^5]);
        Run.Result rejected = await Run.ToEndAsync("restore", cut, "--config", config);
        Assert.Equal(1, rejected.Code);
        Assert.StartsWith($"raftqueue: '{cut}' is incomplete", Assert.Single(rejected.ErrorLines), StringComparison.Ordinal);

        // Use a non-loopback peer address, which normally requires the cluster secret. Restoring must work without the secret,
        // which may be available only to the service.
        UsageTests.Config(scratch, "copy", port, settings => settings["Peer"] = $"0.0.0.0:{port + 1}");
        string output = (await Run.ToEndAsync("restore", file, "--config", config)).Ok();
        UsageTests.Config(scratch, "copy", port);
        Assert.Matches("^restored [0-9]+ jobs of cluster 'dev' as of .* ago, for node 1 into [^ ]+ Start it.$", output);
        rejected = await Run.ToEndAsync("restore", file, "--config", config);
        Assert.Equal(2, rejected.Code);
        Assert.Contains("is not empty", Assert.Single(rejected.ErrorLines), StringComparison.Ordinal);

        using Process node = Run.Start(environment: null, "serve", "--config", config);
        await UsageTests.ReadyAsync(port);
        using (var copy = new RaftQueueClient(new Uri($"http://127.0.0.1:{port}")))
            await work.AssertRestoredAsync(copy);
        Run.Signal(node.Id, Run.SigTerm);
        Assert.Equal(0, await Run.ExitAsync(node));
        Assert.Contains("result: ok", (await Run.ToEndAsync("check", scratch.Path("node"))).Ok(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task LinesBecomeJobsInOrder()
    {
        string lines = string.Concat(Enumerable.Range(1, 2500).Select(i => $"{i}\n"));
        Run.Result result = await cluster.CommandWithInputAsync(lines, "enqueue", "lines", "-", "--json");
        Assert.Contains("2500 jobs enqueued", result.Error, StringComparison.Ordinal);
        string[] ids = [.. result.Ok().Split('\n').Select(line => JsonElement.Parse(line).GetProperty("id").GetString()!)];
        Assert.Equal(2500, ids.Distinct().Count());
        Assert.Equal(ids.Order(StringComparer.Ordinal), ids);
        Assert.Equal("1", (await cluster.JsonAsync("job", ids[0])).GetProperty("payload").GetRawText());
        Assert.Equal("2500", (await cluster.JsonAsync("job", ids[^1])).GetProperty("payload").GetRawText());
    }

    [Fact]
    public async Task AnInvalidLineStopsTheImportAndReportsConfirmedJobs()
    {
        Run.Result result = await cluster.CommandWithInputAsync("1\n2\nnot json\n4\n", "enqueue", "wrong-line", "-");
        Assert.Equal(1, result.Code);
        Assert.Contains("line 3 is not JSON", result.Error, StringComparison.Ordinal);
        Assert.Contains("2 jobs confirmed", result.Error, StringComparison.Ordinal);
        Assert.Equal(2, await cluster.CountAsync("wrong-line", "ready"));
        (await cluster.CommandWithInputAsync("1\n2\n3\n4\n", "enqueue", "wrong-line", "-", "--skip", "2")).Ok();
        Assert.Equal(4, await cluster.CountAsync("wrong-line", "ready"));
    }

    [Fact]
    public async Task ARetryWithTheSameIdempotencyKeyEnqueuesNothing()
    {
        string lines = string.Concat(Enumerable.Range(1, 250).Select(i => $"{i}\n"));
        (await cluster.CommandWithInputAsync(lines, "enqueue", "keyed", "-", "--idempotency-key", "import-7")).Ok();
        (await cluster.CommandWithInputAsync(lines, "enqueue", "keyed", "-", "--idempotency-key", "import-7")).Ok();
        Assert.Equal(250, await cluster.CountAsync("keyed", "ready"));
    }

    [Fact]
    public async Task MaxDelayBoundsADebounce()
    {
        string[] save = ["enqueue", "debounced", "--unique-key", "k", "--replace", "--delay", "1h"];
        string first = (await cluster.CommandAsync(save)).Ok();
        Assert.Equal($"{first} duplicate, replaced", (await cluster.CommandAsync([.. save, "--max-delay", "1ms"])).Ok());
        Assert.Equal(1, await cluster.CountAsync("debounced", "ready"));
    }

    [Fact]
    public async Task AUniqueKeyCreatesOneJob()
    {
        string first = (await cluster.CommandAsync("enqueue", "unique", "1", "--unique-key", "k")).Ok();
        Assert.Equal($"{first} duplicate", (await cluster.CommandAsync("enqueue", "unique", "2", "--unique-key", "k")).Ok());
        Assert.Equal(1, await cluster.CountAsync("unique", "ready"));
    }

    [Fact]
    public async Task ADelayedJobIsScheduledAndCanBeChangedAndCancelled()
    {
        string id = (await cluster.CommandAsync("enqueue", "later", "1", "--delay", "1h30m")).Ok();
        JsonElement job = await cluster.JsonAsync("job", id);
        Assert.Equal("scheduled", job.GetProperty("state").GetString());
        TimeSpan delay = job.GetProperty("runAt").GetDateTimeOffset() - job.GetProperty("createdAt").GetDateTimeOffset();
        Assert.Equal(TimeSpan.FromMinutes(90), delay);
        Assert.Equal(
            $"{id} scheduled",
            (await cluster.CommandAsync("job", "change", id, "two words", "--text", "--priority", "4", "--delay", "2h")).Ok()
        );
        Assert.Equal("two words", (await cluster.JsonAsync("job", id)).GetProperty("payload").GetString());
        Assert.Equal(2, (await cluster.CommandAsync("job", "change", id)).Code);
        Assert.Equal($"{id} cancelled", (await cluster.CommandAsync("job", "cancel", id)).Ok());
        Assert.Equal($"{id} cancelled", (await cluster.CommandAsync("job", "cancel", id)).Ok());
        Assert.Equal(1, (await cluster.CommandAsync("job", "cancel", "nope")).Code);
        Assert.Equal(1, (await cluster.CommandAsync("job", "nope")).Code);
        Assert.Equal($"{id} ready", (await cluster.CommandAsync("job", "retry", id)).Ok());
        using var client = new RaftQueueClient(new RaftQueueClientOptions { Servers = [cluster.Http(1)] });
        Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest([job.GetProperty("queue").GetString()!])));
        Assert.Equal($"{id} cancellation requested", (await cluster.CommandAsync("job", "cancel", id)).Ok());
        Assert.Equal($"{id} cancelled", (await cluster.CommandAsync("job", "cancel", id, "--force")).Ok());
        Assert.Equal(1, (await cluster.CommandAsync("job", "retry", "nope")).Code);
    }

    [Fact]
    public async Task AQueueIsRedrivenAndPurged()
    {
        string id = (await cluster.CommandAsync("enqueue", "emptied", "1", "--max-attempts", "1")).Ok();
        await cluster.CommandAsync("work", "emptied", "--drain", "--", "false");
        Assert.Equal("dead", (await cluster.JsonAsync("job", id)).GetProperty("state").GetString());
        Assert.Equal("1 job", (await cluster.CommandAsync("queues", "redrive", "emptied")).Ok());
        Assert.Equal("ready", (await cluster.JsonAsync("job", id)).GetProperty("state").GetString());
        Assert.Equal(1, (await cluster.JsonAsync("queues", "purge", "emptied")).GetProperty("changed").GetInt32());
        Assert.Equal(1, (await cluster.CommandAsync("job", id)).Code);
        Assert.Equal(1, (await cluster.CommandAsync("queues", "purge", "absent")).Code);
    }

    [Fact]
    public async Task WaitingAndDeadJobsAreMoved()
    {
        string dead = (await cluster.CommandAsync("enqueue", "crowded", "1", "--max-attempts", "1")).Ok();
        await cluster.CommandAsync("work", "crowded", "--once", "--", "false");
        string waiting = (await cluster.CommandAsync("enqueue", "crowded", "2")).Ok();
        Assert.Equal(2, (await cluster.CommandAsync("jobs", "move", "crowded")).Code);
        Assert.Equal("2 jobs", (await cluster.CommandAsync("jobs", "move", "crowded", "--to", "roomy")).Ok());
        Assert.Equal(2, await cluster.CountAsync("roomy", "ready"));
        foreach (string id in new[] { dead, waiting })
        {
            JsonElement old = await cluster.JsonAsync("job", id);
            Assert.Equal(
                ("cancelled", "roomy"),
                (old.GetProperty("state").GetString(), old.GetProperty("movedTo").GetProperty("queue").GetString())
            );
        }
    }

    [Fact]
    public async Task ANamedLimitAppliesAcrossQueues()
    {
        Assert.Equal(
            "provider: concurrency 1, 100/s",
            (
                await cluster.CommandAsync(
                    "limits",
                    "set",
                    "provider",
                    "--concurrency",
                    "1",
                    "--rate",
                    "100/s",
                    "--burst",
                    "2",
                    "--scope",
                    "cluster"
                )
            ).Ok()
        );
        (await cluster.CommandAsync("enqueue", "charges", "1", "--limit", "provider", "--limit", "anything")).Ok();
        Assert.Contains(
            "payouts: limit provider",
            (await cluster.CommandAsync("queues", "set", "payouts", "--limit", "provider")).Ok(),
            StringComparison.Ordinal
        );
        string held = (await cluster.CommandAsync("enqueue", "payouts", "2")).Ok();
        using var client = new RaftQueueClient(cluster.Http(1));
        JobInfo job = Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["charges"])));
        Assert.Equal(["provider", "anything"], job.Limits);
        Assert.Matches("provider +concurrency 1, 100/s +1(\n|$)", (await cluster.CommandAsync("limits")).Ok());
        Assert.Empty(await client.Leases.LeaseAsync(new LeaseRequest(["payouts"])));
        Assert.Equal(
            new HoldingLimit { Limit = "provider", Jobs = 1 },
            Assert.Single((await client.Administration.GetQueueAsync("payouts"))!.HeldBy)
        );
        Assert.Contains("1 held back by provider", (await cluster.CommandAsync("queues")).Ok(), StringComparison.Ordinal);
        Assert.Contains(
            "ready, held back by provider",
            (await cluster.CommandAsync("jobs", "payouts")).Ok(),
            StringComparison.Ordinal
        );
        Assert.Contains("ready, held back by provider", (await cluster.CommandAsync("job", held)).Ok(), StringComparison.Ordinal);

        // Settings that are not specified are unchanged.
        JsonElement limit = await cluster.JsonAsync("limits", "set", "provider", "--concurrency", "2");
        Assert.Equal(
            (2, 2, "cluster"),
            (
                limit.GetProperty("concurrency").GetInt32(),
                limit.GetProperty("rate").GetProperty("burst").GetInt32(),
                limit.GetProperty("scope").GetString()
            )
        );
        Assert.Equal(
            "provider: concurrency 2, in each shard",
            (await cluster.CommandAsync("limits", "set", "provider", "--rate", "none", "--scope", "shard")).Ok()
        );
        Assert.Equal("provider", Assert.Single(await client.Administration.GetLimitsAsync()).Name);
        (await cluster.CommandAsync("limits", "delete", "provider")).Ok();
        Assert.Equal(1, (await cluster.CommandAsync("limits", "delete", "provider")).Code);
        Assert.Null((await client.GetJobAsync(held))!.Limit);
    }

    [Fact]
    public async Task TheHoldersOfALimitCanBeListedAndCancelled()
    {
        using var client = new RaftQueueClient(cluster.Http(1));
        foreach (string queue in new[] { "stuck", "healthy" })
            (await cluster.CommandAsync("enqueue", queue, "1", "--limit", "gateway")).Ok();
        (await cluster.CommandAsync("enqueue", "stuck", "2")).Ok();
        IReadOnlyList<JobInfo> stuck = await client.Leases.LeaseAsync(new LeaseRequest(["stuck"]) { MaxJobs = 2 });
        JobInfo healthy = Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["healthy"])));

        Assert.Equal(2, (await cluster.CommandAsync("limits", "cancel-holders", "")).Code);
        Assert.Equal(
            $"Cancelled {stuck[0].Id} in stuck.",
            (await cluster.CommandAsync("limits", "cancel-holders", "gate*", "--queue", "stuck")).Ok()
        );
        Assert.Equal(JobState.Leased, (await client.GetJobAsync(stuck[1].Id))!.State);
        Assert.Equal(healthy.Id, (await cluster.JsonAsync("jobs", "--holds-limit", "gateway")).GetProperty("id").GetString());
    }

    [Fact]
    public async Task RetryingJobsCanBeListedCountedAndCancelled()
    {
        using var client = new RaftQueueClient(cluster.Http(1));
        foreach (string payload in new[] { "1", "2", "3" })
            (await cluster.CommandAsync("enqueue", "flaky", payload)).Ok();
        JobInfo job = Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["flaky"])));
        await client.Leases.NackAsync(new Nack(job.Lease!.Token!) { Delay = TimeSpan.FromHours(1) });
        (await cluster.CommandAsync("enqueue", "flaky", "4", "--delay", "1h")).Ok();

        Assert.Equal(job.Id, (await cluster.JsonAsync("jobs", "flaky", "--retrying")).GetProperty("id").GetString());
        Assert.Matches("RETRYING.*\n(.*\n)*flaky +2 +2 +1 ", (await cluster.CommandAsync("queues")).Ok());
        Assert.Equal(
            "4",
            (await cluster.JsonAsync("jobs", "flaky", "--newest", "--limit", "1")).GetProperty("payload").GetRawText()
        );
        List<string> payloads = [];
        var flaky = new JobFilter { Queue = "flaky" };
        JobFilter notRetrying = flaky with { Retrying = false };
        await foreach (JobInfo listed in client.Administration.ListJobsAsync(notRetrying, new() { NewestFirst = true }))
            payloads.Add(listed.Payload!.Value.Text);
        Assert.Equal(["4", "3", "2"], payloads);
        await foreach (JobInfo listed in client.Administration.ListJobsAsync(flaky, new() { IncludeContent = false }))
            Assert.Equal((null, "flaky"), (listed.Payload?.Text, listed.Queue));
        Assert.Equal("0 jobs", (await cluster.CommandAsync("jobs", "cancel", "flaky", "--payload-contains", "absent")).Ok());
        Assert.Equal("0 jobs", (await cluster.CommandAsync("jobs", "cancel", "flaky", "--error-contains", "absent")).Ok());
        Assert.Equal("1 job", (await cluster.CommandAsync("jobs", "cancel", "flaky", "--retrying")).Ok());
        (await cluster.CommandAsync("jobs", "cancel", "--retrying")).Ok();
        Assert.Equal(2, (await cluster.CommandAsync("jobs", "cancel")).Code);
    }

    [Fact]
    public async Task ADeadLetteredJobShowsItsDestinationAndOrigin()
    {
        using var http = new HttpClient { BaseAddress = cluster.Http(1) };
        using var settings = new StringContent(
            """{"deadLetterQueue":"letters"}""",
            System.Text.Encoding.UTF8,
            "application/json"
        );
        (await http.PutAsync(new Uri("v1/queues/dying", UriKind.Relative), settings)).EnsureSuccessStatusCode();
        string id = (await cluster.CommandAsync("enqueue", "dying", "1", "--max-attempts", "1")).Ok();
        await cluster.CommandAsync("work", "dying", "--once", "--", "false");
        using var client = new RaftQueueClient(cluster.Http(1));
        JobReference letter = (await client.GetJobAsync(id))!.MovedTo!;
        Assert.Equal("letters", letter.Queue);
        Run.Result waited = await cluster.CommandAsync("job", id, "--wait", "1m");
        Assert.Equal(1, waited.Code);
        Assert.Contains("has failed: exit code 1", waited.Error, StringComparison.Ordinal);
        Assert.Equal(new JobReference(id, "dying"), (await client.GetJobAsync(letter.Id))!.Origin);
        Assert.Contains(
            $"moved to:   {letter.Id} in letters",
            (await cluster.CommandAsync("job", id)).Ok(),
            StringComparison.Ordinal
        );
        Assert.Contains(
            $"origin:     {id} in dying",
            (await cluster.CommandAsync("job", letter.Id)).Ok(),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "cancelled, now in letters",
            (await cluster.CommandAsync("jobs", "dying")).Ok(),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// An empty value must not make the option consume the next argument. A script passes an empty value if its variable is
    /// unset, as in <c>--type="$TYPE"</c>.
    /// </summary>
    [Fact]
    public async Task AnOptionWithAnEmptyValueDoesNotConsumeTheNextArgument()
    {
        string id = (await cluster.CommandAsync("enqueue", "elsewhere", "1", "--type", "named")).Ok();
        foreach (string empty in new[] { "--type=", "--type:" })
            Assert.Equal(2, (await cluster.CommandAsync("jobs", "cancel", empty, "named")).Code);
        Assert.Equal("ready", (await cluster.JsonAsync("job", id)).GetProperty("state").GetString());
    }

    [Fact]
    public async Task AQueueIsPausedAndResumed()
    {
        Assert.Equal("held paused; it has never had a job", (await cluster.CommandAsync("queues", "pause", "held")).Ok());
        await cluster.CommandAsync("enqueue", "held", "1");
        Assert.Equal("", (await cluster.CommandAsync("work", "held", "--drain", "--", "cat")).Ok());
        Assert.False((await cluster.JsonAsync("queues", "resume", "held")).GetProperty("paused").GetBoolean());
        await cluster.CommandAsync("work", "held", "--drain", "--", "cat");
        Assert.Equal(1, await cluster.CountAsync("held", "succeeded"));
        Assert.Equal(1, (await cluster.CommandAsync("queues", "resume", "absent")).Code);
        (await cluster.CommandAsync("queues", "delete", "held")).Ok();
        Assert.Equal(1, (await cluster.CommandAsync("queues", "delete", "held")).Code);
    }

    [Fact]
    public async Task AMissingCommandIsReportedBeforeTheFirstJob()
    {
        Run.Result work = await cluster.CommandAsync("work", "idle", "--", "no-such-command");
        Assert.Equal(1, work.Code);
        Assert.Contains("no-such-command", Assert.Single(work.ErrorLines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ACommandThatDisappearsStopsTheWorkerAndReleasesTheJob()
    {
        using var scratch = new Scratch();
        string shell = scratch.Path("shell");
        File.CreateSymbolicLink(shell, "/bin/sh");
        string first = (await cluster.CommandAsync("enqueue", "missing", "1")).Ok();
        string id = (await cluster.CommandAsync("enqueue", "missing", "2")).Ok();
        Run.Result work = await cluster.CommandAsync("work", "missing", "--", shell, "-c", $"rm {shell}");
        Assert.Equal(1, work.Code);
        Assert.Contains($"{first} succeeded", work.Lines);
        JsonElement job = await cluster.JsonAsync("job", id);
        Assert.Equal("ready", job.GetProperty("state").GetString());
        Assert.Equal(0, job.GetProperty("attempt").GetInt32());
    }

    [Theory]
    [InlineData("/priority", "enqueue", "refused", "1", "--priority", "12")]
    [InlineData("A queue name", "enqueue", "a b", "1")]
    [InlineData("A queue name", "work", "a b", "--", "true")]
    public async Task AnInvalidRequestIsAUsageErrorReportedOnce(string what, params string[] arguments)
    {
        Run.Result rejected = await cluster.CommandAsync(arguments);
        Assert.Equal(2, rejected.Code);
        // the message appears exactly once; lines are not counted, because a slow node adds one
        Assert.Equal(2, rejected.Error.Split(what).Length);
    }

    [Fact]
    public async Task TheClusterIsShown()
    {
        JsonElement seen = await cluster.JsonAsync("cluster");
        Assert.Equal(3, seen.GetProperty("shards")[0].GetProperty("members").GetArrayLength());

        // A follower does not know the other members' progress, so the command also queries the leader and waits one second for
        // it.
        await Run.UntilAsync("a follower shows the leader and the progress of all members", async () =>
        {
            int follower = (await cluster.LeaderAsync() % 3) + 1;
            string shown = (await cluster.CommandAsync("cluster", "--server", cluster.Http(follower).ToString())).Ok();
            return shown.Contains("leader node", StringComparison.Ordinal)
                && Enumerable
                    .Range(1, 3)
                    .All(node =>
                        Regex.IsMatch(
                            shown,
                            $"\n  {node} +voter +[^ ]+ +127.0.0.1:[0-9]+ +[0-9]+ +[0-9]+ ms ",
                            RegexOptions.None,
                            Run.DefaultTimeout
                        )
                    );
        });
    }

    [Fact]
    public async Task CheckRejectsARunningNodesDirectory()
    {
        Run.Result check = await cluster.CommandAsync("check", Path.Combine(cluster.Data, "node1"));
        Assert.Equal(1, check.Code);
        Assert.Contains("stop the node first", check.Output, StringComparison.Ordinal);
    }
}
