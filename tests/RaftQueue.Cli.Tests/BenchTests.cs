using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks the load generator's report against the servers' counts. Speed is never asserted.</summary>
[Trait("Category", "Long")]
public sealed class BenchTests(LocalCluster cluster) : IClassFixture<LocalCluster>
{
    [Fact]
    public async Task EveryJobOfACycleIsEnqueuedAndDone()
    {
        // Request the metrics once in advance. A node compiles its metrics endpoint on the first request, which on a busy machine
        // takes longer than `raftqueue bench` waits.
        using var http = new HttpClient();
        for (int node = 1; node <= 3; node++)
            await http.GetStringAsync(new Uri(cluster.Http(node), "metrics"));

        JsonElement report = await cluster.JsonAsync(
            "bench",
            "cycle",
            "--queue",
            "cycle",
            "--jobs",
            "300",
            "--batch",
            "30",
            "--connections",
            "3"
        );
        Assert.Equal(300, report.GetProperty("jobs").GetInt64());
        Assert.Equal(10, report.GetProperty("enqueue").GetProperty("count").GetInt64());
        Assert.Equal(
            report.GetProperty("enqueue").GetProperty("maxMs").GetDouble(),
            report.GetProperty("enqueue").GetProperty("p999Ms").GetDouble()
        );
        Assert.Single(report.GetProperty("servers").EnumerateArray(), server => server.GetProperty("leads").GetBoolean());
        Assert.All(report.GetProperty("servers").EnumerateArray(), server =>
            Assert.True(server.GetProperty("cpuMicrosecondsPerJob").GetDouble() > 0)
        );
        Assert.Equal(300, await cluster.CountAsync("cycle", "succeeded"));
        Assert.Equal(0, await cluster.CountAsync("cycle", "ready"));
    }

    [Fact]
    public async Task DelayedAndRescheduledJobsStayScheduled()
    {
        await cluster.JsonAsync("bench", "enqueue", "--queue", "later", "--jobs", "200", "--batch", "50", "--delay-over", "30d");
        Assert.Equal(200, await cluster.CountAsync("later", "scheduled"));
        JsonElement report = await cluster.JsonAsync(
            "bench",
            "reschedule",
            "--queue",
            "later",
            "--jobs",
            "400",
            "--batch",
            "20",
            "--connections",
            "2",
            "--rate",
            "2000"
        );
        Assert.Equal(400, report.GetProperty("jobs").GetInt64());
        Assert.Equal(20, report.GetProperty("reschedule").GetProperty("count").GetInt64());
        Assert.Equal(2000, report.GetProperty("wantedJobsPerSecond").GetInt64());
        Assert.Equal(200, await cluster.CountAsync("later", "scheduled"));
    }

    [Fact]
    public async Task ARescheduleRunWithoutJobsEndsWithAMessage()
    {
        Run.Result result = await cluster.CommandAsync("bench", "reschedule", "--queue", "nothing", "--seconds", "60");
        Assert.Equal(1, result.Code);
        Assert.Contains("there are no jobs to reschedule", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ARunEndsOnTimeEvenIfEveryRequestIsRejected()
    {
        using var server = new FixedResponseServer("HTTP/1.1 429 Too Many Requests\r\nContent-Length: 2\r\n\r\n{}");
        Run.Result result = await Run.ToEndAsync(
            "bench",
            "enqueue",
            "--server",
            server.Address,
            "--seconds",
            "0.3",
            "--connections",
            "2",
            "--json"
        );
        Assert.Equal(1, result.Code); // no job was processed
        JsonElement report = JsonElement.Parse(result.Output);
        Assert.Equal(0, report.GetProperty("jobs").GetInt64());
        Assert.True(report.GetProperty("rejected").GetInt64() > 0);
        Assert.Equal(0, report.GetProperty("unknown").GetInt64());
    }

    [Theory]
    [InlineData("content-length: 2\r\n\r\n{}")]
    [InlineData("transfer-encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n")]
    [InlineData("connection: close\r\nContent-Length: 2\r\n\r\n{}")]
    public async Task TheResponsesOfAProxyAreUnderstood(string headersAndBody)
    {
        using var server = new FixedResponseServer($"HTTP/1.1 201 Created\r\n{headersAndBody}");
        Run.Result result = await Run.ToEndAsync(
            "bench",
            "enqueue",
            "--server",
            server.Address,
            "--any",
            "--jobs",
            "20",
            "--json"
        );
        JsonElement report = JsonElement.Parse(result.Output);
        Assert.Equal((20, 0), (report.GetProperty("jobs").GetInt32(), report.GetProperty("unknown").GetInt32()));
    }

    [Fact]
    public async Task TheDiskBenchmarkLeavesNoFiles()
    {
        using var scratch = new Scratch();
        Run.Result result = await Run.ToEndAsync("bench", "disk", scratch.Directory, "--seconds", "0.1", "--json");
        JsonElement report = JsonElement.Parse(result.Ok());
        Assert.True(report.GetProperty("writes").GetInt64() > 0);
        Assert.True(report.GetProperty("p50Ms").GetDouble() > 0);
        Assert.True(report.GetProperty("maxMs").GetDouble() >= report.GetProperty("p99Ms").GetDouble());
        string bySpeed = report.GetProperty("p99Ms").GetDouble() <= 10 ? "ok" : "slow";
        bool isInMemory = new DriveInfo(scratch.Directory).DriveFormat == "tmpfs";
        Assert.Equal(isInMemory ? "volatile" : bySpeed, report.GetProperty("verdict").GetString());
        Assert.Empty(Directory.GetFileSystemEntries(scratch.Directory));
    }

    [Fact]
    public async Task TheDiskBenchmarkDoesNotRecommendMemory() =>
        Assert.Contains(
            "volatile:",
            (await Run.ToEndAsync("bench", "disk", "/dev/shm", "--seconds", "0.1")).Ok(),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("--rate", "0")]
    [InlineData("--delay-over", "soon")]
    [InlineData("--pull-ahead", "-1")]
    public async Task InvalidOptionValuesAreReported(string option, string value)
    {
        Run.Result result = await cluster.CommandAsync("bench", "enqueue", option, value);
        Assert.Equal(2, result.Code);
        Assert.Contains(value, result.Error, StringComparison.Ordinal);
    }
}
