using System.Net;
using System.Security.Claims;
using RaftQueue.Client;

var builder = WebApplication.CreateBuilder(args);
builder.AddRaftQueueClient("queue", options => options.MaxRetryDuration = TimeSpan.Zero);

// paste csharp/middleware.md: AddSingleton<IJobMiddleware, TenantMiddleware>
builder.Services.AddScoped<Shop>().AddJobHandler<Order, OrderHandler>("orders");
builder.Services.AddJobHandler<Export, Handler>().AddJobHandler<Part, Handler>().AddJobHandler<Welcome, Handler>("mail");
var app = builder.Build();
app.MapGet(
    "/{tenant}/{action}/{signupId}",
    async (HttpContext http, IRaftQueueClient client, string tenant, string action, string signupId) =>
    {
        http.User = new(new ClaimsIdentity([new Claim("tenant", tenant)]));
        if (action == "export")
            return (await client.EnqueueAsync(new Export(12), new() { Group = "customer-12" })).Id;
        // paste csharp.md: IsOutcomeUnknown
        return "";
    }
);
app.Run($"http://127.0.0.1:{builder.Configuration["PORT"]}");

// paste csharp/middleware.md: class TenantMiddleware
// paste sagas.md from public sealed record: class OrderHandler
[JobOptions(Queue = "exports", UniqueUntil = UniqueUntil.Finished)]
public sealed record Export(int Customer);

[JobOptions(Queue = "parts", UniqueWindowSeconds = 3600)]
public sealed record Part(string Kind);

public sealed record Welcome(string To);

public sealed class Handler(Shop shop, IRaftQueueClient client) : IJobHandler<Export>, IJobHandler<Part>, IJobHandler<Welcome>
{
    public async Task HandleAsync(Export job, JobContext context, CancellationToken token)
    {
        await context.StepAsync("export", () => shop.CallAsync("export"));
        await context.WaitForJobsAsync("parts", [new Part("child")]);
        await client.EnqueueAsync(new Part("direct"));
        context.Then(new Part("follow-up"));
    }

    public Task HandleAsync(Part job, JobContext context, CancellationToken token) => shop.CallAsync(job.Kind);

    public Task HandleAsync(Welcome job, JobContext context, CancellationToken token) => shop.CallAsync("mail");
}

public sealed class AddressException : Exception;

public sealed class Shop(Tenant tenant, IConfiguration settings)
{
    public Task ReserveAsync(Order order, string key) => CallAsync("reserve", key);

    public Task RestockAsync(string key) => CallAsync("restock", key);

    public Task ChargeAsync(Order order, string key) => CallAsync("charge", key);

    public Task RefundAsync(string key) => CallAsync("refund", key);

    public Task ShipAsync(Order order, string key, CancellationToken token) => CallAsync("ship", key);

    public async Task CallAsync(string action, string key = "")
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync($"{settings["SHOP"]}?tenant={tenant.Name}&action={action}&key={key}");
        if (response.StatusCode != HttpStatusCode.OK)
            throw action == "ship" ? new AddressException() : new PermanentFailureException(action);
    }
}
