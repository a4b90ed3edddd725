// The application that full.sh builds from the released packages. It enqueues the README's first job, handles it and exits.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Services.AddRaftQueue("http://127.0.0.1:8001");
builder.Services.AddJobHandler<Mail, MailHandler>("mail");
IHost host = builder.Build();
await host.Services.GetRequiredService<RaftQueueClient>().EnqueueAsync("mail", new Mail("ada@example.org"));
await host.RunAsync();

internal sealed record Mail(string To);

internal sealed class MailHandler(IHostApplicationLifetime lifetime) : IJobHandler<Mail>
{
    // A host that is stopping waits for running jobs and reports their results.
    public Task HandleAsync(Mail job, JobContext context, CancellationToken cancellationToken)
    {
        lifetime.StopApplication();
        return Task.CompletedTask;
    }
}
