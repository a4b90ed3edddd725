// Uses RaftQueue.Embedded and RaftQueue.AspNetCore.
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddRaftQueueNode("jobs-data");
builder.Services.AddJobHandler<Mail, MailHandler>("mail");
await using WebApplication app = builder.Build();
app.MapRaftQueueDashboard("/jobs").AllowAnonymous();
await app.StartAsync();
using var http = new HttpClient();
Console.WriteLine(await http.GetStringAsync($"{app.Urls.Single()}/jobs/"));
await app.Services.GetRequiredService<IRaftQueueClient>().EnqueueAsync("mail", new Mail("ada@example.org"));
await app.WaitForShutdownAsync();
