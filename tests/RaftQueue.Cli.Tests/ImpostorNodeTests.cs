using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>
/// A process that knows the cluster's id and addresses, but not its secret, tries to impersonate a node that is down.
/// </summary>
[Trait("Category", "Long")]
public sealed class ImpostorNodeTests
{
    [Fact]
    public async Task ANodeWithoutTheSecretCannotJoin()
    {
        var cluster = new LocalCluster { Restarts = false };
        await cluster.InitializeAsync();
        using var scratch = new Scratch();
        Process? impostor = null;
        try
        {
            (await cluster.CommandAsync("enqueue", "secrets", "\"a private value\"")).Ok();
            Run.Signal(cluster.ProcessOf(3), Run.SigKill);
            JsonNode settings = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(cluster.Data, "node3.json")))!;
            JsonObject own = settings["RaftQueue"]!.AsObject();
            Assert.True(own["ClusterSecret"]!.GetValue<string>().Length >= 16);
            own.Remove("ClusterSecret");
            own["DataDirectory"] = scratch.Path("stranger");
            await File.WriteAllTextAsync(scratch.Path("stranger.json"), settings.ToJsonString());
            await Run.UntilAsync("node 3 has exited", () => Task.FromResult(!Run.IsAlive(cluster.ProcessOf(3))));
            impostor = Run.Start(environment: null, "serve", "--config", scratch.Path("stranger.json"));
            string line = "";
            while (!line.Contains("ClusterSecret is missing here and set on node", StringComparison.Ordinal))
            {
                Assert.DoesNotContain("is connected", line, StringComparison.Ordinal);
                line = await impostor.StandardOutput.ReadLineAsync() ?? throw new EndOfStreamException("The impostor exited.");
            }

            await Run.UntilAsync("the impostor responds", async () =>
                (await Run.ToEndAsync("health", $"{cluster.Http(3)}healthz/live")).Code == 0
            );
            using var http = new HttpClient { BaseAddress = cluster.Http(3) };
            Assert.Equal(
                HttpStatusCode.ServiceUnavailable,
                (await http.GetAsync(new Uri("v1/queues", UriKind.Relative))).StatusCode
            );
            Assert.Equal(
                HttpStatusCode.ServiceUnavailable,
                (await http.PostAsync(new Uri("v1/queues/secrets/purge", UriKind.Relative), null)).StatusCode
            );
            impostor.Kill();
            await impostor.WaitForExitAsync();
            using Process node = Run.Start(environment: null, "serve", "--config", Path.Combine(cluster.Data, "node3.json"));
            await Run.UntilAsync("the real node 3 is back", async () =>
                (await Run.ToEndAsync("health", $"{cluster.Http(3)}")).Code == 0
            );
            Assert.Equal(1, await cluster.CountAsync("secrets", "ready"));
            node.Kill();
            await node.WaitForExitAsync();
        }
        finally
        {
            impostor?.Kill();
            impostor?.Dispose();
            await cluster.DisposeAsync();
        }
    }
}
