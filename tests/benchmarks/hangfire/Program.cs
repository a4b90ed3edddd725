// The web application of burst.sh and throughput.sh. Each POST to /enqueue calls Hangfire's Enqueue once.
//
// Arguments: the application's URL; "raftqueue", "embedded" or "postgresql"; the nodes, the directory or the connection string;
// and "startup" or "request", which is when the storage is created, or "server", which also runs the jobs.
// For statistics.sh, the arguments are "statistics" and the addresses of two empty nodes.
using Hangfire;
using Hangfire.PostgreSql;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.HangfireBurst;

if (args is ["statistics", var small, var large])
{
    double ratio = await Statistics.CompareAsync(small, large);
    Console.WriteLine($"ratio of the means: {ratio:F2}");
    Environment.ExitCode = ratio <= 3 ? 0 : 1;
    return;
}

if (
    args
    is not [
        var url,
        var storage
        and ("raftqueue" or "embedded" or "postgresql"),
        var address,
        var created
        and ("startup" or "request" or "server"),
    ]
)
    throw new ArgumentException("Usage: URL raftqueue|embedded|postgresql ADDRESS startup|request|server");

WebApplicationBuilder builder = WebApplication.CreateBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
if (storage == "embedded")
    builder.AddRaftQueueNode(address, node => node.AcceptDataLoss = true);
if (created == "server" && storage == "postgresql")
    builder.Services.AddHangfireServer(server => server.WorkerCount = Throughput.Concurrency);
else if (created == "server")
    builder.Services.AddRaftQueueHangfireServer(server => server.WorkerCount = Throughput.Concurrency);
builder.Services.AddHangfire(
    (services, config) =>
    {
        if (storage == "raftqueue")
            config.UseRaftQueueStorage(address.Split(','));
        else if (storage == "embedded")
            config.UseRaftQueueStorage(services);
        else
            config.UsePostgreSqlStorage(options => options.UseNpgsqlConnection(address));
    }
);
WebApplication app = builder.Build();
if (created == "startup")
    app.Services.GetRequiredService<JobStorage>();
app.MapGet("/", () => "ready");
app.MapPost("/enqueue", (IBackgroundJobClient jobs) => jobs.Enqueue(() => Console.WriteLine("A job")));
app.MapPost("/throughput", Throughput.MeasureAsync);
await app.RunAsync(url);
