using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Server.Tests.Access;

namespace RaftQueue.Server.Tests.Rules;

public sealed class CronMistakeTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    [Theory]
    [InlineData("0 0 9 ? * 2-6", "\"0 0 9 * * MON-FRI\"")]
    [InlineData("0 0 9 ? * 1,7", "\"0 0 9 * * SUN,SAT\"")]
    [InlineData("0 0 9 ? * 6L", "\"0 0 9 * * FRIL\"")]
    [InlineData("0 0 9 ? * 2#1", "\"0 0 9 * * MON#1\"")]
    [InlineData("0 0 9 ? * 2/2", "\"0 0 9 * * MON-SAT/2\"")]
    [InlineData("0 0 9 ? * 2-6 *", "\"0 0 9 * * MON-FRI\"")]
    [InlineData("0 10 * * ? *", "\"0 10 * * *\"")]
    [InlineData("0 18 ? * MON-FRI *", "\"0 18 * * MON-FRI\"")]
    [InlineData("0 18 ? * 2-6 *", "\"0 18 * * MON-FRI\"")]
    [InlineData("cron(0 8 1 * ? 2030)", "no field for the year")]
    [InlineData("*/90 * * * *", "everyMs 5400000")]
    [InlineData("0 0/36 * * *", "everyMs 129600000")]
    [InlineData("*/61 * * * * *", "everyMs 61000")]
    [InlineData("0 0 */45 * *", "everyMs 3888000000")]
    [InlineData("0 0 * * */14", "everyMs 1209600000")]
    [InlineData("0 0 1 */18 *", "*/12")]
    public async Task AnotherDialectIsRejectedWithItsEquivalent(string cron, string equivalent)
    {
        Reply reply = await PutAsync(cluster.NewQueue(), cron);
        Assert.Equal(400, reply.Status);
        Assert.Equal("/cron", Assert.Single(reply.Pointers));
        Assert.Contains(equivalent, (string?)reply.Json["detail"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0 0 9 ? * MON-FRI")]
    [InlineData("0 0 9 ? * MON#2")]
    [InlineData("0 0 9 ? * */2")]
    [InlineData("0 0 9 ? * 0-4")]
    [InlineData("0 0 9 * * 2-6")]
    [InlineData("0 0 9 1 * ?")]
    [InlineData("0 9 ? * 1-5")]
    [InlineData("*/60 */24 */31 */12 */7")]
    public async Task AnExpressionWithOneMeaningIsAccepted(string cron) =>
        Assert.Equal(201, (await PutAsync(cluster.NewQueue(), cron)).Status);

    [Theory]
    [InlineData("0 0 9 ? * 2-6", 0)]
    [InlineData("0 10 * * ? *", 1)]
    [InlineData("*/90 * * * *", 1)]
    public async Task AStoredExpressionCanBeKept(string cron, int shard)
    {
        string name = cluster.NewQueue(shard);
        await StoreAsync(name, cron);
        Assert.Equal(200, (await PutAsync(name, $" {cron} ", name)).Status);
        Reply moved = await PutAsync(name, cron, cluster.NewQueue(1 - shard));
        Assert.Equal((200, cron), (moved.Status, (string?)moved.Json["cron"]));
        Assert.NotEmpty(moved.Json["nextRuns"]!.AsArray());
        Assert.Equal(400, (await PutAsync(name, "*/91 * * * *")).Status);
        Assert.Equal(400, (await PutAsync(cluster.NewQueue(), cron)).Status);
    }

    [Fact]
    public async Task AStoredExpressionKeepsFiring()
    {
        string name = cluster.NewQueue();
        await StoreAsync(name, "* * * ? * 1-7");
        await Eventually.TrueAsync(async () =>
            (int?)(await cluster.Admin.SendAsync($"GET /v1/queues/{name}")).Json["enqueuedTotal"] > 0
        );
        await cluster.Admin.OkAsync($"DELETE /v1/schedules/{name}");
    }

    [Theory]
    [InlineData("@daily ")]
    [InlineData(" @daily\r\n")]
    public async Task BlanksAroundAMacroAreIgnored(string cron) =>
        Assert.Equal("@daily", (string?)(await PutAsync(cluster.NewQueue(), cron)).Json["cron"]);

    [Fact]
    public async Task ABadNameIsReportedAsTheSchedules() =>
        Assert.StartsWith(
            "A schedule name must",
            (string?)(await PutAsync("a%20b", "@daily")).Json["detail"],
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("0 9 * * * UTC", "UTC is a time zone")]
    [InlineData("0 9 * * MON Europe/Berlin", "Europe/Berlin is a time zone")]
    [InlineData("0 0 9 * * * UTC", "UTC is a time zone")]
    [InlineData("0 9 * * MOM", "MOM is not a valid day of the week")]
    public async Task ATrailingTimeZoneIsNamed(string cron, string error)
    {
        Reply reply = await cluster.Admin.SendAsync("PUT /v1/schedules/s", $$"""{"cron":"{{cron}}","queue":"q"}""");
        Assert.Contains(error, (string?)reply.Json["detail"], StringComparison.Ordinal);
    }

    private Task<Reply> PutAsync(string name, string cron, string queue = "q") =>
        cluster.Admin.SendAsync(
            $"PUT /v1/schedules/{name}",
            new JsonObject { ["cron"] = cron, ["queue"] = queue }.ToJsonString()
        );

    /// <summary>Stores a schedule in the queue of the same name, without the checks of the HTTP API.</summary>
    private async Task StoreAsync(string name, string cron)
    {
        byte[] bytes = Encoding.ASCII.GetBytes(name);
        using var buffer = new PooledBuffer();
        var spec = new ScheduleSpec { Cron = Encoding.ASCII.GetBytes(cron), Job = "{}"u8 };
        var schedule = new ScheduleDefinition(buffer, new ScheduleWrite(bytes), bytes, spec, new JobSpec());
        await cluster.HostOf(1).Server.Services.Schedules.PutAsync(Caller.Anonymous, schedule);
    }
}
