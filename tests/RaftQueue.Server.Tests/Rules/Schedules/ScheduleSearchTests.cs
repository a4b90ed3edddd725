using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

public sealed class ScheduleSearchTests
{
    [Theory]
    [InlineData("prefix=bill:", "bill: bill:1 bill:10 bill:2")]
    [InlineData("prefix=bill:1", "bill:1 bill:10")]
    [InlineData("prefix=zz", "")]
    [InlineData("queue=$a", "a bill:1 z")]
    [InlineData("queue=$b", "bill bill:10 bill:2")]
    [InlineData("queue=$b&prefix=bill:", "bill:10 bill:2")]
    [InlineData("queue=unknown", "")]
    public Task SchedulesAreListedByPrefixAndQueue(string filter, string names) => LongJobNode.RunAsync(3, node =>
        {
            foreach (
                string schedule in "a=$a bill=$b bill:=$c bill:1=$a bill:10=$a bill:10=$b bill:2=$b bill:3=$b z=$a".Split(' ')
            )
                node.Ok($"PUT /v1/schedules/{schedule[..^3]}", $"{{'cron':'@daily','queue':'{schedule[^2..]}'}}");
            node.Send("DELETE /v1/schedules/bill:3");
            Assert.Equal(names, List(node, filter));
            node.Node.Restart();
            Assert.Equal(names, List(node, filter));
        });

    [Theory]
    [InlineData("prefix=")]
    [InlineData("prefix=bill*")]
    [InlineData("queue=a%20b")]
    public Task AnInvalidFilterIsRejected(string filter) =>
        LongJobNode.RunAsync(1, node => Assert.Equal(400, node.Send($"GET /v1/schedules?{filter}").Status));

    [Fact]
    public Task ATokenFindsOnlyTheSchedulesOfItsQueues() => LongJobNode.RunAsync(1, node =>
        {
            node.Ok("PUT /v1/schedules/s", "{'cron':'@daily','queue':'other'}");
            string token = node.Token("'roles':['read'],'queues':['team*']");
            Assert.Equal(403, node.Send("GET /v1/schedules?queue=other", token: token).Status);
            Assert.Empty(node.Send("GET /v1/schedules?prefix=s", token: token).Json["schedules"]!.AsArray());
        });

    private static string List(LongJobNode node, string filter)
    {
        List<string?> names = [];
        for (string? cursor = ""; cursor is not null; )
        {
            JsonNode page = node.Ok($"GET /v1/schedules?limit=1&{filter}{cursor}");
            names.AddRange(page["schedules"]!.AsArray().Select(schedule => (string?)schedule!["name"]));
            cursor = page["next"] is { } next ? $"&cursor={next}" : null;
        }

        return string.Join(' ', names);
    }
}
