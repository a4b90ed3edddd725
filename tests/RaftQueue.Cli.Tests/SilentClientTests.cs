using System.Diagnostics;
using System.Net.Sockets;
using System.Text;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks what a node logs about clients that stop sending.</summary>
[Trait("Category", "Long")]
public sealed class SilentClientTests : IDisposable
{
    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(2);

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public async Task AStalledRequestBodyIsNotLoggedAsAnError()
    {
        string config = _scratch.Path("node.json");
        await File.WriteAllTextAsync(
            config,
            $$"""
            { "RaftQueue": {
                "ClusterId": "silent", "NodeId": 1, "DataDirectory": "{{_scratch.Path(
                "data"
            )}}", "HttpLimits": { "BodyGraceMs": 1100 },
                "Http": "http://127.0.0.1:{{_port}}", "Peer": "127.0.0.1:{{_port + 1}}",
                "Members": [ { "Id": 1, "Peer": "127.0.0.1:{{_port + 1}}", "Http": "http://127.0.0.1:{{_port}}" } ] } }
            """
        );
        using Process node = Run.Start(environment: null, "serve", "--config", config, "--stop-with-input");
        Task<string> output = node.StandardOutput.ReadToEndAsync();
        Task<string> errors = node.StandardError.ReadToEndAsync();
        await Run.UntilAsync("the node is ready", async () =>
        {
            Assert.False(node.HasExited, "the node exited");
            return (await Run.ToEndAsync("health", $"http://127.0.0.1:{_port}")).Code == 0;
        });

        using (var client = new TcpClient())
        {
            await client.ConnectAsync("127.0.0.1", _port);
            NetworkStream stream = client.GetStream();
            await stream.WriteAsync(
                Encoding.ASCII.GetBytes(
                    "POST /v1/queues/q/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                        + "Content-Length: 100000\r\n\r\n{"
                )
            );
            using var reader = new StreamReader(stream);
            Assert.StartsWith("HTTP/1.1 503", await reader.ReadLineAsync(), StringComparison.Ordinal);
        }

        node.StandardInput.Close();
        Assert.Equal(0, await Run.ExitAsync(node));
        string log = await output + await errors;
        Assert.Contains("Stopped", log, StringComparison.Ordinal);
        Assert.DoesNotContain("fail:", log, StringComparison.Ordinal);
    }
}
