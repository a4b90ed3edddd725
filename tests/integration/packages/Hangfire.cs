// Uses RaftQueue.Hangfire.
using Hangfire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddRaftQueueClient("queue");
builder.Services.AddHangfire((provider, config) => config.UseRaftQueueStorage(provider));
builder.Services.AddRaftQueueHangfireServer(options => options.Queues = ["mail"]);
IHost host = builder.Build();
host.Services.GetRequiredService<IBackgroundJobClient>().Enqueue<Mailer>("mail", mailer => mailer.Send("ada@example.org"));
await host.RunAsync();

public sealed class Mailer(IHostApplicationLifetime lifetime)
{
    public void Send(string to) => lifetime.StopApplication();
}
