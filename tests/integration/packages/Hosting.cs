// Uses RaftQueue.Extensions.Hosting, and through it RaftQueue.Client.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddRaftQueueClient("queue");
builder.Services.AddJobHandler<Mail, MailHandler>("mail");
IHost host = builder.Build();
await host.Services.GetRequiredService<IRaftQueueClient>().EnqueueAsync("mail", new Mail("ada@example.org"));
await host.RunAsync();
