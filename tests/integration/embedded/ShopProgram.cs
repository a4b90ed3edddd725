// An application with Entity Framework Core, build-time OpenAPI generation, and every kind of background service.
using System.Data.Common;
using Hangfire;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using RaftQueue.Client;

var builder = WebApplication.CreateBuilder(args);
if (builder.Configuration.GetValue("Cluster", false))
    builder.AddRaftQueueClient("raftqueue");
else
    builder.AddRaftQueueNode("jobs-data");
builder.Services.AddHangfire((services, config) => config.UseRaftQueueStorage(services));
if (builder.Configuration.GetValue("Workers", true))
    builder.Services.AddJobHandler<Greeting, Greeter>().AddRaftQueueHangfireServer();
builder.Services.AddJobSchedule("greet-everyone", new Greeting("everyone"), cron: "* * * * *");
builder.Services.AddRaftQueueOutbox(_ => new ObservedDatabase());
builder.Services.AddDbContext<Shop>(
    (services, options) =>
        options
            .UseSqlite("Data Source=shop.db")
            .AddInterceptors(new GreetNewCustomers(services.GetRequiredService<IRaftQueueClient>()))
);
builder.Services.AddOpenApi(options =>
    options.AddDocumentTransformer(
        (_, _, cancellationToken) =>
        {
            // A background service that was started by mistake needs time to become visible.
            Console.WriteLine("Describing");
            return Task.Delay(TimeSpan.FromSeconds(3), cancellationToken);
        }
    )
);

var app = builder.Build();
if (app.Configuration.GetValue("Seed", true))
{
    app.Services.GetRequiredService<IRecurringJobManager>().AddOrUpdate("all", () => Console.WriteLine("Hi all"), "* * * * * *");
    await app.Services.GetRequiredService<IRaftQueueClient>().EnqueueAsync(new Greeting("early bird"));
}

using (IServiceScope scope = app.Services.CreateScope())
    scope.ServiceProvider.GetRequiredService<Shop>().Database.EnsureCreated();
app.MapPost("/greet/{name}", (string name, Shop shop) => shop.Add(new Customer(name)).Context.SaveChangesAsync());
app.Run();

record Customer(string Id);

class Shop(DbContextOptions<Shop> options) : DbContext(options)
{
    public DbSet<Customer> Customers => Set<Customer>();
}

class GreetNewCustomers(IRaftQueueClient jobs) : SaveChangesInterceptor
{
    public override async ValueTask<int> SavedChangesAsync(SaveChangesCompletedEventData saved, int result, CancellationToken ct)
    {
        foreach (Customer customer in saved.Context!.Set<Customer>().Local)
            await jobs.EnqueueAsync(new Greeting(customer.Id), ct);
        return result;
    }
}

[JobOptions(Queue = "greetings")]
record Greeting(string Name);

class Greeter : IJobHandler<Greeting>
{
    public Task HandleAsync(Greeting job, JobContext context, CancellationToken ct) =>
        Console.Out.WriteLineAsync($"Hi {job.Name}");
}

/// <summary>Reports the relay's attempts to connect.</summary>
class ObservedDatabase : DbDataSource
{
    public override string ConnectionString => "";

    protected override DbConnection CreateDbConnection()
    {
        Console.WriteLine("Relaying");
        throw new TimeoutException();
    }
}
