// The order workflow as a web application. The project in ../tests tests it without a cluster.
//   POST /orders {"id":7,"amount":20}  → 202 with the id of the payment job; the order is then paid, packed and shipped
//   DELETE /payments/ID                → cancels a payment that has not run yet
using Orders;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddRaftQueueClient("queue");
builder.Services.AddJobHandler<Order, PaymentHandler>("payments");
builder.Services.AddJobHandler<Order, ParcelHandler>("parcels");
builder.Services.AddJobHandler<Order, ShipmentHandler>("shipments");
WebApplication app = builder.Build();

IRaftQueueClient queue = app.Services.GetRequiredService<IRaftQueueClient>();
var administration = app.Services.GetRequiredService<RaftQueueAdministrationClient>();
await administration.PutLimitAsync("bank", new() { Rate = new QueueRate(2, TimeSpan.FromSeconds(1)) { Burst = 2 } });
await administration.PutQueueAsync("payments", new QueueSettings { DeadLetterQueue = "declined" });

app.MapPost("/orders", async (Order order) =>
{
    var options = new EnqueueOptions { Limits = ["bank"], Unique = new UniqueOptions($"order-{order.Id}") };
    EnqueuedJob payment = await queue.EnqueueAsync("payments", order with { PaymentId = Guid.NewGuid() }, options);
    return Results.Accepted(value: payment.Id);
});

app.MapDelete("/payments/{id}", async (string id) =>
    await queue.CancelAsync(id) is null ? Results.NotFound() : Results.NoContent()
);

app.MapHealthChecks("/healthz");
app.Run();
