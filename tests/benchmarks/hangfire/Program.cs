// The web application of burst.sh. Each POST to /enqueue calls Hangfire's Enqueue once.
//
// Arguments: the application's URL; "raftqueue" or "postgresql"; the nodes or the connection string; and "startup" or "request",
// which is when the storage is created.
using Hangfire;
using Hangfire.PostgreSql;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

if (args is not [var url, var storage and ("raftqueue" or "postgresql"), var address, var created and ("startup" or "request")])
    throw new ArgumentException("Usage: URL raftqueue|postgresql ADDRESS startup|request");

WebApplicationBuilder builder = WebApplication.CreateBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.Services.AddHangfire(config =>
{
    if (storage == "raftqueue")
        config.UseRaftQueueStorage(address.Split(','));
    else
        config.UsePostgreSqlStorage(options => options.UseNpgsqlConnection(address));
});
WebApplication app = builder.Build();
if (created == "startup")
    app.Services.GetRequiredService<JobStorage>();
app.MapGet("/", () => "ready");
app.MapPost("/enqueue", (IBackgroundJobClient jobs) => jobs.Enqueue(() => Console.WriteLine("A job")));
await app.RunAsync(url);
