// A shop that is built once with the previous release's packages, and once with the current ones.
using RaftQueue.Client;

var builder = WebApplication.CreateBuilder(args);
builder.AddRaftQueueNode("jobs-data");
builder.Services.AddJobHandlers(typeof(Program).Assembly);
var app = builder.Build();
if (app.Configuration.GetValue("Upgrade", false))
    await app.Services.GetRequiredService<RaftQueueClient>().Administration.UpgradeClusterAsync();

app.MapPost("/orders/{name}", async (string name, RaftQueueClient client) =>
{
    await client.Administration.PauseQueueAsync("mail");
    var later = new EnqueueOptions { RunAt = DateTimeOffset.UtcNow.AddDays(1) };
    EnqueuedJob ready = await client.EnqueueAsync(new Mail($"receipt for {name}"));
    EnqueuedJob scheduled = await client.EnqueueAsync(new Mail($"reminder for {name}"), later);
    EnqueuedJob saga = await client.EnqueueAsync(new Order(name));
    return $"{ready.Id} {scheduled.Id} {saga.Id}";
});
app.MapGet("/jobs/{id}", async (string id, RaftQueueClient client) =>
    await client.GetJobAsync(id) is { } job
        ? $"{job.State} {job.RunAt:O} {job.Payload?.Text} {job.ResumeState?.Text}\n"
        : "Missing\n"
);
app.MapPost("/jobs/{id}/run", (string id, RaftQueueClient client) => client.ChangeAsync(id, new() { Delay = TimeSpan.Zero }));
app.MapPost("/queues/{name}/resume", (string name, RaftQueueClient client) => client.Administration.ResumeQueueAsync(name));
app.MapGet("/version", async (RaftQueueClient client) => (await client.Administration.GetClusterAsync()).ClusterVersion);
app.Run();

[JobOptions(Queue = "mail")]
record Mail(string Subject);

[JobOptions(Queue = "orders")]
record Order(string Name);

class MailHandler : IJobHandler<Mail>
{
    public Task HandleAsync(Mail mail, JobContext context, CancellationToken ct) =>
        Console.Out.WriteLineAsync($"Effect: sent the {mail.Subject}");
}

/// <summary>A saga that sleeps between its charge and a failure, after which it needs the charge's stored result.</summary>
class OrderHandler(RaftQueueClient client) : IJobHandler<Order>
{
    public async Task HandleAsync(Order order, JobContext context, CancellationToken ct)
    {
        string payment = await context.StepAsync("charge", () => Log($"charged {order.Name}", $"the payment of {order.Name}"));
        // However slow the next deployment is, the saga must not continue before it.
        await context.StepAsync("pause", () => client.Administration.PauseQueueAsync("orders", ct) as Task);
        await context.SleepAsync("cooling-off", TimeSpan.FromSeconds(10));
        try
        {
            await context.StepAsync("ship", () => Task.FromException(new IOException("Sold out")), new() { MaxAttempts = 1 });
        }
        catch (StepException)
        {
            await context.StepAsync("refund", () => Log($"refunded {payment}", "refund"));
        }
    }

    private static Task<string> Log(string effect, string result)
    {
        Console.WriteLine($"Effect: {effect}");
        return Task.FromResult(result);
    }
}
