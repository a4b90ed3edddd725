// An order that is either shipped or completely undone. README.md has the commands.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Saga;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Services.AddRaftQueue((builder.Configuration["RAFTQUEUE_SERVER"] ?? "http://127.0.0.1:8001").Split(','));
builder.Services.AddSingleton<Shop>();
builder.Services.AddJobHandler<Order, OrderHandler>("sagas");
await builder.Build().RunAsync();
