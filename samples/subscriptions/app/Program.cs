// A subscription service that keeps one schedule for each customer. ../README.md lists its routes.
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using Subscriptions;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddRaftQueueClient("queue");
builder
    .Services.AddJobHandler<Charge, ChargeHandler>()
    .AddJobHandler<Webhook, WebhookHandler>()
    .AddJobHandler<Export, ExportHandler>()
    .AddJobHandler<Trial, TrialHandler>()
    .AddJobHandler<RevenueReport, RevenueReportHandler>();
builder.Services.AddJobSchedule("revenue", new RevenueReport(), "0 5 * * *", options => options.TimeZone = "Europe/Berlin");

// All charges share the bank's rate, whereas each customer has a separate rate of webhooks.
builder.Services.AddJobLimit("bank", new() { Rate = new QueueRate(100, TimeSpan.FromSeconds(1)) });
builder.Services.AddJobLimit("webhooks:*", new() { Rate = new QueueRate(1, TimeSpan.FromSeconds(1)) });
builder.Services.AddJobQueue(
    "webhooks",
    new()
    {
        Defaults = new() { MaxAttempts = 10, Timeout = TimeSpan.FromSeconds(30) },
    }
);
builder.Services.AddJobQueue("exports", new() { Concurrency = 4, UniqueBy = ["/customer"] });

builder.Services.AddSingleton(TimeProvider.System);
builder.Services.AddSingleton<IBank, Demo>().AddSingleton<IMailer, Demo>().AddSingleton<IWebhookSender, Demo>();
builder.Services.AddProblemDetails().AddValidation();
WebApplication app = builder.Build();
app.UseExceptionHandler(new ExceptionHandlerOptions { StatusCodeSelector = StatusOf });

RouteGroupBuilder customers = app.MapGroup("/customers/{customer:int}");
customers.MapPut("/subscription", Billing.SignUpAsync);
customers.MapGet("/subscription", Billing.GetAsync);
customers.MapDelete("/subscription", Billing.CancelAsync);
customers.MapPut("/trial", Trials.StartAsync);
customers.MapPut("/trial/card", Trials.AddCardAsync);
customers.MapPost("/exports", Exports.StartAsync);
customers.MapGet("/exports/{id}", Exports.GetAsync);
customers.MapDelete("/", Customers.CancelEverythingAsync);
app.MapHealthChecks("/healthz");
app.Run();

static int StatusOf(Exception exception) =>
    exception switch
    {
        BadHttpRequestException request => request.StatusCode,
        RaftQueueException { Code: "invalid_request" } => 400, // For example, an unknown time zone
        RaftQueueException { Code: "job_not_found" } => 404,
        RaftQueueException { Code: "wrong_state" } => 409, // The trial has ended.
        RaftQueueException { Code: "version_mismatch" } => 409, // A concurrent request changed the subscription.
        RaftQueueException { Status: 0 or 429 or >= 500 } => 503,
        _ => 500,
    };
