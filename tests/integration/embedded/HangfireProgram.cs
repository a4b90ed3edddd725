// A Hangfire application whose requests block threads of the pool that its node also needs.
using Hangfire;

var builder = WebApplication.CreateBuilder(args);
builder.AddRaftQueueNode("jobs-data");
builder.Services.AddHangfire((services, config) => config.UseRaftQueueStorage(services));
builder.Services.AddRaftQueueHangfireServer();
var app = builder.Build();
app.Services.GetRequiredService<IRecurringJobManager>().AddOrUpdate("all", () => Console.WriteLine("Hi everyone"), "* * * * * *");
app.MapPost("/greet/{name}", (string name, IBackgroundJobClient jobs) => jobs.Enqueue(() => Console.WriteLine($"Hi {name}")));
app.MapGet("/min-threads", () =>
{
    ThreadPool.GetMinThreads(out int workers, out _);
    return workers;
});
app.Run();
