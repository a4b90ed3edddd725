// A web application whose jobs have one attempt, and fail unless the application has started and its database is open.
using RaftQueue.Client;
using WebHost;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaftQueue(builder.Configuration["RAFTQUEUE_SERVER"]!);

// Each stop releases one more long job, and these must not occupy all slots.
builder.Services.AddJobHandler<Work, WorkHandler>("work", options => options.Concurrency = 30);
builder.Services.AddSingleton<Database>().AddHostedService(services => services.GetRequiredService<Database>());

WebApplication app = builder.Build();
app.MapPost("/work", async (bool? isLong, RaftQueueClient queue) =>
{
    var work = new Work(isLong ?? false);
    EnqueuedJob job = await queue.EnqueueAsync("work", work, new() { MaxAttempts = 1 });
    return $"{job.Id}\n";
});
app.MapGet("/slow", async (CancellationToken aborted) =>
{
    Console.WriteLine("The slow request has begun.");
    await Task.Delay(TimeSpan.FromSeconds(8), aborted);
});
app.Run();
