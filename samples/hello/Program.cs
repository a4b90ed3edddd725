using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;

var builder = Host.CreateApplicationBuilder(args);
builder.AddRaftQueueClient("queue"); // the connection string "queue" lists the nodes' URLs
builder.Services.AddJobHandler<Greeting, Greeter>("greetings");
var app = builder.Build();
await app.Services.GetRequiredService<RaftQueueClient>().EnqueueAsync("greetings", new Greeting("Ada"));
await app.RunAsync();

sealed record Greeting(string Name);

sealed class Greeter : IJobHandler<Greeting>
{
    public Task HandleAsync(Greeting job, JobContext context, CancellationToken cancellationToken) =>
        Console.Out.WriteLineAsync($"Hello, {job.Name}!");
}
