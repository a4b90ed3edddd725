using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

var builder = Host.CreateApplicationBuilder(args);
builder.AddRaftQueueClient("queue"); // reads the nodes' addresses from ConnectionStrings:queue in appsettings.json
builder.Services.AddJobHandler<Greeting, GreetingHandler>();
var app = builder.Build();
await app.Services.GetRequiredService<IRaftQueueClient>().EnqueueAsync(new Greeting("Ada"));
await app.RunAsync();

[JobOptions(Queue = "greetings")]
public sealed record Greeting(string Name);

public sealed class GreetingHandler : IJobHandler<Greeting>
{
    public Task HandleAsync(Greeting job, JobContext context, CancellationToken cancellationToken) =>
        Console.Out.WriteLineAsync($"Hello, {job.Name}!", cancellationToken);
}
