using RaftQueue.Server.Tests.Access;

namespace RaftQueue.Server.Tests.Rules;

public sealed class CronMistakeTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    [Theory]
    [InlineData("0 0 9 ? * 2-6", true)]
    [InlineData("0 0 9 ? * 6L", true)]
    [InlineData("0 0 9 ? * MON-FRI", false)]
    [InlineData("0 0 9 ? * MON#2", false)]
    [InlineData("0 0 9 * * 2-6", false)]
    [InlineData("0 0 9 1 * ?", false)]
    public async Task ANumericWeekdayInQuartzsFormIsAcceptedWithAWarning(string cron, bool warns)
    {
        string name = cluster.NewQueue();
        await cluster.Admin.OkAsync($"PUT /v1/schedules/{name}", $$"""{"cron":"{{cron}}","queue":"q"}""");
        Assert.Equal(
            warns,
            cluster.Log.Lines.Any(line => line.StartsWith($"Check the schedule {name}:", StringComparison.Ordinal))
        );
    }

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
}
