using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

public sealed class ScheduleWriterTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly LogLines _log = new();
    private readonly FakeServers _servers;
    private volatile Func<HttpResponseMessage> _put = Stored;

    // The health check's request is forbidden, so that it falls back to the readiness probe.
    public ScheduleWriterTests() =>
        _servers = new FakeServers(request =>
            request.Method == "PUT" ? _put()
            : request.Path.StartsWith("/v1/", StringComparison.Ordinal) ? FakeServers.Problem(403, "forbidden")
            : FakeServers.Json(200, "{}")
        );

    public void Dispose()
    {
        _servers.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task ASilentClusterDelaysNeitherTheStartNorTheStop()
    {
        _put = () => FakeServers.Silence;
        using IHost host = Build();
        await host.StartAsync().WaitAsync(Patience);
        await UntilAsync(() => !_servers.Requests.IsEmpty);
        await host.StopAsync().WaitAsync(Patience);
        await Writer(host).WaitAsync(Patience);
        Assert.Empty(_log.From(LogLevel.Error));
    }

    [Theory]
    [InlineData(503, "no_leader")]
    [InlineData(403, "forbidden")]
    public async Task AFailureIsVisibleUntilARetrySucceeds(int status, string code)
    {
        _put = () => FakeServers.Problem(status, code);
        using IHost host = Build();
        await host.StartAsync();
        await UntilAsync(() => _log.From(LogLevel.Error).Count > 0);
        Assert.StartsWith(
            "Cannot store the schedule tick; still trying",
            _log.From(LogLevel.Error)[0].Text,
            StringComparison.Ordinal
        );
        Assert.StartsWith("Cannot store the schedule \"tick\"", await HealthProblemAsync(host), StringComparison.Ordinal);

        _put = Stored;
        await Writer(host).WaitAsync(Patience);
        Assert.Null(await HealthProblemAsync(host));
        Assert.Equal(
            """{"queue":"q","cron":"@daily","job":{"payload":7}}""",
            _servers.Requests.Last(request => request.Method == "PUT").Body
        );
    }

    [Fact]
    public async Task AnInvalidScheduleIsReportedAndNotRetried()
    {
        _put = () => FakeServers.Problem(400, "invalid_request");
        using IHost host = Build();
        await host.StartAsync();
        await Writer(host).WaitAsync(Patience);
        Assert.Single(_servers.Requests);
        Assert.Contains("tick is invalid", Assert.Single(_log.From(LogLevel.Error)).Text, StringComparison.Ordinal);
        Assert.StartsWith("The schedule \"tick\" is invalid", await HealthProblemAsync(host), StringComparison.Ordinal);
    }

    private static HttpResponseMessage Stored() => FakeServers.Json(200, """{"name":"tick","queue":"q"}""");

    private static Task Writer(IHost host) =>
        host.Services.GetServices<IHostedService>().OfType<DeclarationWriter>().Single().ExecuteTask!;

    private static async Task<string?> HealthProblemAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["raftqueue"].Description;

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(Patience);
        while (!condition())
            await Task.Delay(10, timeout.Token);
    }

    private IHost Build()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.AddProvider(_log);
        builder.Services.AddRaftQueue(_ =>
            _servers.Options(retryFor: TimeSpan.Zero) with
            {
                RequestTimeout = TimeSpan.FromHours(1),
            }
        );
        builder.Services.AddJobSchedule("tick", 7, "@daily", options => options.Queue = "q").AddHealthChecks().AddRaftQueue();
        return builder.Build();
    }
}
