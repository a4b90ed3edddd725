using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using Xunit.Abstractions;

namespace RaftQueue.Server.Tests.Shards;

/// <summary>
/// Jobs in queue <c>f</c> depend on a job in queue <c>d</c>. With two shards, the queues are in different ones.
/// </summary>
public sealed class RemoteDependentTests(ITestOutputHelper output)
{
    private static readonly string s_result = new('x', 100_000);

    [Theory]
    [InlineData(1_000, 1_000, false)]
    [InlineData(200, 1, false)]
    [InlineData(50, 1, true)]
    [Trait("Category", "Long")]
    public Task AShardStoresAResultOnceForAllItsDependents(int dependents, int batchSize, bool succeedsFirst) =>
        Task.Run(() =>
        {
            (long one, long two) = (Growth(shards: 1), Growth(shards: 2));
            output.WriteLine($"The state grew by {one} bytes with one shard and by {two} with two.");
            Assert.InRange(two, 0, 2 * one);

            long Growth(int shards)
            {
                using var node = new VirtualNode(shards);
                long before = node.StateBytes;
                string id = Enqueue(node, "d", "{}");
                if (succeedsFirst)
                    Finish(node, "ack", $"\"result\":\"{s_result}\"");
                string batch = string.Join(',', Enumerable.Repeat(DependentOf(id), batchSize));
                for (int count = 0; count < dependents; count += batchSize)
                    node.Ok("POST /v1/queues/f/jobs", $$"""{"jobs":[{{batch}}]}""");
                if (!succeedsFirst)
                    Finish(node, "ack", $"\"result\":\"{s_result}\"");
                Assert.Equal(dependents, (int)node.Ok("GET /v1/queues/f").Json["counts"]!["ready"]!);
                Assert.Equal(s_result, (string?)Lease(node, "f")["dependencies"]![0]!["result"]);
                return node.StateBytes - before;
            }
        });

    [Theory]
    [InlineData("POST /v1/queues/f/purge")]
    [InlineData("DELETE /v1/queues/f?force=true")]
    public Task AJobWhoseDependentsWereRemovedBecomesADeadLetter(string removal) =>
        WithDeadLetterQueue(
            (node, id) =>
            {
                Enqueue(node, "f", DependentOf(id));
                node.Ok(removal);
            },
            expected: "cancelled"
        );

    [Theory]
    [InlineData("reject", 409)]
    [InlineData("return", 200)]
    public Task AnEnqueueThatCreatesNoJobAddsNoDependent(string onConflict, int status) =>
        WithDeadLetterQueue(
            (node, id) =>
            {
                Enqueue(node, "f", """{"unique":{"key":"k"}}""");
                string job = $$"""{"unique":{"key":"k","onConflict":"{{onConflict}}"},"dependsOn":["{{id}}"]}""";
                Assert.Equal(status, node.Send("POST /v1/queues/f/jobs", job).Status);
                node.Settle();
            },
            expected: "cancelled"
        );

    [Fact]
    public Task AJobThatRunsAgainAfterItsSuccessStillHasItsDependents() =>
        WithDeadLetterQueue(
            (node, id) =>
            {
                Enqueue(node, "f", DependentOf(id));
                Finish(node, "ack", "\"result\":1");
                node.AdvanceTo(VirtualNode.StartMs + (2 * JobLimits.DependencyHoldMs));
                node.Ok($"POST /v1/jobs/{id}/retry");
            },
            expected: "dead"
        );

    [Fact]
    public Task EachDependentKeepsTheResultOfTheRunThatItWaitedFor() =>
        Task.Run(() =>
        {
            using var node = new VirtualNode(shards: 2);
            string id = Enqueue(node, "d", "{}");
            var dependents = new List<string>();
            foreach (int result in new[] { 1, 2, 1 })
            {
                dependents.Add(Enqueue(node, "f", DependentOf(id)));
                Finish(node, "ack", $"\"result\":{result}");
                node.Ok($"POST /v1/jobs/{id}/retry");
            }

            node.Ok($"DELETE /v1/jobs/{dependents[0]}");
            node.Ok("POST /v1/jobs/bulk", """{"action":"delete","filter":{"queue":"f"}}""");
            Assert.Equal(
                [2, 1],
                dependents[1..].Select(job => (int)node.Ok($"GET /v1/jobs/{job}").Json["dependencies"]![0]!["result"]!)
            );
        });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task AWaitForAMovedJobReportsItAsMissing(int shards) =>
        Task.Run(() =>
        {
            using var node = new VirtualNode(shards);
            node.Ok("PUT /v1/queues/d", """{"deadLetterQueue":"g"}""");
            string id = Enqueue(node, "d", "{}");
            Finish(node, "nack", "\"dead\":true");
            Enqueue(node, "f", "{}");

            string release = $$"""{"releases":[{"token":"{{Lease(node, "f")["lease"]!["token"]}}","dependsOn":["{{id}}"]}]}""";
            Assert.Equal("job_not_found", (string?)node.Ok("POST /v1/leases/release", release).Json["results"]![0]!["code"]);
        });

    /// <summary>Checks with one shard and with two in which state a job ends that dies after the given preparation.</summary>
    private static Task WithDeadLetterQueue(Action<VirtualNode, string> prepare, string expected) =>
        Task.Run(() =>
        {
            for (int shards = 1; shards <= 2; shards++)
            {
                using var node = new VirtualNode(shards);
                node.Ok("PUT /v1/queues/d", """{"deadLetterQueue":"g"}""");
                string id = Enqueue(node, "d", "{}");
                prepare(node, id);
                Finish(node, "nack", "\"dead\":true");
                Assert.Equal((shards, expected), (shards, (string?)node.Ok($"GET /v1/jobs/{id}").Json["state"]));
            }
        });

    private static string DependentOf(string id) => $$"""{"dependsOn":["{{id}}"]}""";

    private static string Enqueue(VirtualNode node, string queue, string job) =>
        (string)node.Ok($"POST /v1/queues/{queue}/jobs", job).Json["id"]!;

    private static JsonNode Lease(VirtualNode node, string queue) =>
        node.Ok("POST /v1/leases", $$"""{"queues":["{{queue}}"]}""").Json["jobs"]![0]!;

    private static void Finish(VirtualNode node, string verb, string fields) =>
        node.Ok(
            $"POST /v1/leases/{verb}",
            $$"""{"{{verb}}s":[{"token":"{{Lease(node, "d")["lease"]!["token"]}}",{{fields}}}]}"""
        );
}
