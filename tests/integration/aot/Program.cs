// A worker without reflection-based JSON. It enqueues its own jobs and prints what happens to them, which run.sh checks.
using System.Runtime.CompilerServices;
using System.Text.Json;
using AotWorker;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

Console.WriteLine($"reflection: {JsonSerializer.IsReflectionEnabledByDefault}, JIT: {RuntimeFeature.IsDynamicCodeSupported}");
HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddRaftQueueClient("queue", options => options.JsonSerializerOptions = AppJson.Default.Options);
builder.Services.AddJobHandler<Resize, ResizeHandler>().AddJobHandler<Notify, NotifyHandler>();
builder.Services.AddJobSchedule("tick", new Notify("scheduled"), TimeSpan.FromSeconds(1));
using IHost host = builder.Build();
await host.StartAsync();

IRaftQueueClient queue = host.Services.GetRequiredService<IRaftQueueClient>();
EnqueuedJob crop = await queue.EnqueueAsync<Resize>(new Crop("a.png", 64), new() { Keep = TimeSpan.FromHours(1) });
await queue.ContinueWithAsync(crop.Id, new Notify("continued"));
Thumbnail thumbnail = await queue.WaitForResultAsync<Thumbnail>(crop.Id);
JobInfo job = (await queue.GetJobAsync(crop.Id))!;
Console.WriteLine($"{job.State}: {job.Queue} {job.Type} {job.MaxAttempts} {job.Limits[0]} {thumbnail.File}");

using var unconfigured = new RaftQueueClient(new Uri("http://127.0.0.1:1"));
await PrintRejectionAsync(() => unconfigured.EnqueueAsync(new Notify("never sent")));
await PrintRejectionAsync(() => queue.EnqueueAsync("receipts", Receipt.Of(5)));
await host.WaitForShutdownAsync();

static async Task PrintRejectionAsync(Func<Task> enqueue)
{
    try
    {
        await enqueue();
    }
    catch (NotSupportedException exception)
    {
        Console.WriteLine(exception.Message);
    }
}
