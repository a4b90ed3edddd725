using System.Text.RegularExpressions;
using RaftQueue.Faktory.Commands;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.OpenApi.Reference;
using RaftQueue.Sqs.Actions;

namespace RaftQueue.Server.Tests.Overload;

/// <summary>Calls every operation of every protocol, and lists those that did not pass an admission queue.</summary>
public sealed partial class RouteTests(FaktoryNode node) : IClassFixture<FaktoryNode>
{
    [Fact]
    public async Task OfTheHttpApiOnlyHealthChecksAndOutcomesAreExempt()
    {
        List<string> exempt = [];
        foreach ((string method, string path, _) in ApiDocument.Operations)
        {
            using var request = new HttpRequestMessage(new(method), Parameter().Replace(path, "missing"));
            request.Content = method is "GET" or "DELETE" ? null : Json("""{"queues":["q"]}""");
            (await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead)).Dispose();
            if (!IsAdmitted(NodeAdmission.RouteOf(method, path)))
                exempt.Add(path);
        }

        Assert.Equal(
            "/healthz/live /healthz/ready "
                + "/v1/leases/ack /v1/leases/extend /v1/leases/nack /v1/leases/release /v1/leases/reschedule",
            Sorted(exempt)
        );
    }

    [Fact]
    public async Task OfSqsOnlyOutcomesAreExempt()
    {
        foreach (string action in SqsAction.Names)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/") { Content = Json("{}") };
            request.Headers.Add("X-Amz-Target", $"AmazonSQS.{action}");
            (await node.Http.SendAsync(request)).Dispose();
        }

        Assert.Equal(
            "ChangeMessageVisibility ChangeMessageVisibilityBatch DeleteMessage DeleteMessageBatch",
            Sorted(SqsAction.Names.Where(action => !IsAdmitted($"SQS {action}")))
        );
    }

    [Fact]
    public async Task OfFaktoryOnlyOutcomesAndHeartbeatsAreExempt()
    {
        foreach (string verb in Command.Names)
        {
            using FaktoryClient client = await node.ConnectAsync("worker");
            await client.RequestAsync($"{verb} {{}}");
        }

        Assert.Equal("ACK BEAT FAIL", Sorted(Command.Names.Where(verb => !IsAdmitted($"Faktory {verb}"))));
    }

    private static string Sorted(IEnumerable<string> names) => string.Join(' ', names.Order(StringComparer.Ordinal));

    private static StringContent Json(string body) => new(body, Encoding.UTF8, "application/json");

    [GeneratedRegex(@"\{\w+\}", RegexOptions.NonBacktracking)]
    private static partial Regex Parameter();

    private bool IsAdmitted(string route) => node.Host.Server.Admission.FindQueue(route) is not null;
}
