// A service with a recurring job. Start any number of instances, and each occurrence is handled by one of them.
// The cluster's address is ConnectionStrings:queue in appsettings.json. docs/use-cases.md has the commands.
using Recurring;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddRaftQueueClient("queue");
builder.Services.AddJobSchedule("sales-report", new Report("sales"), TimeSpan.FromSeconds(1));
builder.Services.AddJobHandler<Report, ReportHandler>();
builder.Build().Run();
