using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddRaftQueue("http://127.0.0.1:8001", "http://127.0.0.1:8002", "http://127.0.0.1:8003");
builder.Services.AddJobHandler<Greeting, Greeter>("greetings");
var app = builder.Build();
await app.Services.GetRequiredService<IRaftQueueClient>().EnqueueAsync("greetings", new Greeting("Ada"));
await app.RunAsync();

sealed record Greeting(string Name);

sealed class Greeter : IJobHandler<Greeting>
{
    public Task HandleAsync(Greeting job, JobContext context, CancellationToken cancellationToken) =>
        Console.Out.WriteLineAsync($"Hello, {job.Name}!");
}
