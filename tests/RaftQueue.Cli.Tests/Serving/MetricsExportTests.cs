using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Cli.Tests;

/// <summary>
/// Tests a node's process with OpenTelemetry's standard variables. A listener takes the place of the collector.
/// </summary>
[Trait("Category", "Long")]
public sealed class MetricsExportTests : IDisposable
{
    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(3);
    private readonly TcpListener _collector = new(IPAddress.Loopback, 0);
    private Process? _node;
    private Task<string>? _log;

    public MetricsExportTests() => _collector.Start();

    public void Dispose()
    {
        _node?.Kill();
        _node?.WaitForExit();
        _node?.Dispose();
        _collector.Dispose();
        _scratch.Dispose();
    }

    [Theory]
    [InlineData("OTEL_SDK_DISABLED=TRUE")]
    [InlineData("OTEL_METRICS_EXPORTER=none")]
    [InlineData("OTEL_METRICS_EXPORTER=prometheus")]
    public async Task TurningOffTheExportLeavesTheMetricsPage(string variable)
    {
        Start($"{variable} ~ENDPOINT=http://COLLECTOR ~TIMEOUT=100");
        await Run.UntilAsync("the node is ready", async () => (await Run.ToEndAsync("health", Address)).Code == 0);
        using var http = new HttpClient();
        Assert.Contains("raftqueue_", await http.GetStringAsync($"{Address}/metrics"), StringComparison.Ordinal);

        // An exporter would send the final values before the process exits.
        Run.Signal(_node!.Id, Run.SigTerm);
        Assert.Equal(0, await Run.ExitAsync(_node));
        Assert.False(_collector.Pending());
    }

    [Theory]
    [InlineData("~ENDPOINT=http://COLLECTOR/base ~PROTOCOL=http/protobuf", "POST /base/v1/metrics ")]
    [InlineData("~ENDPOINT=http://COLLECTOR/v1/metrics ~PROTOCOL=http/protobuf", "POST /v1/metrics ")]
    [InlineData("~ENDPOINT=http://COLLECTOR ~PROTOCOL=http/protobuf ~HEADERS=key=a%6Cl", "key: all")]
    [InlineData("~ENDPOINT=http://COLLECTOR OTEL_METRICS_EXPORTER=otlp,console ~METRICS_HEADERS=key", "PRI * HTTP/2.0")]
    [InlineData("~METRICS_ENDPOINT=http://COLLECTOR/own ~PROTOCOL=http/protobuf", "POST /own ")]
    [InlineData("~ENDPOINT=http://COLLECTOR/base ~METRICS_ENDPOINT=http://COLLECTOR ~PROTOCOL=http/protobuf", "POST / ")]
    [InlineData("~ENDPOINT=http://COLLECTOR ~PROTOCOL=grpc ~METRICS_PROTOCOL=http/protobuf", "POST /v1/metrics ")]
    [InlineData("~ENDPOINT=http://COLLECTOR ~PROTOCOL=http/protobuf ~HEADERS=key=all ~METRICS_HEADERS=key=own", "key: own")]
    [InlineData("~ENDPOINT=http://COLLECTOR OTEL_METRICS_EXPORTER=prometheus,OTLP", "PRI * HTTP/2.0")]
    public async Task TheVariablesSelectTheRequest(string variables, string expected) =>
        Assert.Contains(expected, await FirstBytesAsync(variables), StringComparison.Ordinal);

    [Theory]
    [InlineData("~INSECURE=true", "PRI * HTTP/2.0")]
    [InlineData("~INSECURE=true ~METRICS_INSECURE=false", "\u0016\u0003")]
    [InlineData("", "\u0016\u0003")]
    public async Task AGrpcEndpointWithoutASchemeUsesTlsUnlessItIsInsecure(string variables, string expected) =>
        Assert.StartsWith(expected, await FirstBytesAsync($"~ENDPOINT=COLLECTOR {variables}"), StringComparison.Ordinal);

    [Theory]
    [InlineData("~PROTOCOL=http/protobuf ~METRICS_ENDPOINT=COLLECTOR", "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT")]
    [InlineData("~METRICS_ENDPOINT=grpc://COLLECTOR", "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT")]
    [InlineData("~PROTOCOL=http/json", "OTEL_EXPORTER_OTLP_PROTOCOL")]
    [InlineData("~HEADERS=key%3Dhunter2", "OTEL_EXPORTER_OTLP_HEADERS")]
    [InlineData("~HEADERS=hunter2", "OTEL_EXPORTER_OTLP_HEADERS")]
    [InlineData("~TIMEOUT=10s", "OTEL_EXPORTER_OTLP_TIMEOUT")]
    [InlineData("OTEL_METRIC_EXPORT_INTERVAL=60s", "OTEL_METRIC_EXPORT_INTERVAL")]
    [InlineData("OTEL_METRICS_EXPORTER=otpl", "OTEL_METRICS_EXPORTER")]
    [InlineData("OTEL_SDK_DISABLED=0", "OTEL_SDK_DISABLED")]
    public async Task AnInvalidVariableIsNamedAndStopsNoNode(string variables, string name)
    {
        Start($"~ENDPOINT=http://COLLECTOR ~TIMEOUT=100 {variables}");
        _collector.Stop();
        await Run.UntilAsync("the node is ready", async () => (await Run.ToEndAsync("health", Address)).Code == 0);
        Run.Signal(_node!.Id, Run.SigTerm);
        Assert.Equal(0, await Run.ExitAsync(_node));
        string log = await _log!;
        Assert.Contains($"{name} is ignored, because it must be ", log, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", log, StringComparison.Ordinal);
    }

    private string Address => $"http://127.0.0.1:{_port}";

    /// <param name="variables">Assignments, in which <c>~</c> is the prefix of the exporter's variables.</param>
    private void Start(string variables)
    {
        var environment = new Dictionary<string, string> { ["OTEL_METRIC_EXPORT_INTERVAL"] = "200" };
        string expanded = variables
            .Replace("~", "OTEL_EXPORTER_OTLP_", StringComparison.Ordinal)
            .Replace("COLLECTOR", $"{_collector.LocalEndpoint}", StringComparison.Ordinal);
        foreach (string[] pair in expanded.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(one => one.Split('=', 2)))
            environment[pair[0]] = pair[1];
        _node = Run.Start(environment, "serve", "--config", UsageTests.Config(_scratch, "export", _port), "--stop-with-input");
        _log = _node.StandardOutput.ReadToEndAsync();
    }

    private async Task<string> FirstBytesAsync(string variables)
    {
        Start(variables);
        using var timeout = new CancellationTokenSource(Run.DefaultTimeout);
        using Socket connection = await _collector.AcceptSocketAsync(timeout.Token);
        byte[] bytes = new byte[4096];
        return System.Text.Encoding.Latin1.GetString(bytes, 0, await connection.ReceiveAsync(bytes, timeout.Token));
    }
}
