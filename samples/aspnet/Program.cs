// A web application that responds immediately and does the work in the background, as a storage service does for long exports:
//   POST /exports {"customer":7}  → 202 with the URL to poll
//   GET /exports/ID               → the progress, and finally the result
using Exports;
using RaftQueue.Client;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaftQueue(_ => new RaftQueueClientOptions
{
    Servers =
    [
        .. (builder.Configuration["RaftQueueServers"] ?? "http://127.0.0.1:8001").Split(',').Select(server => new Uri(server)),
    ],
});
builder.Services.AddJobHandler<Export, ExportHandler>("exports", worker => worker with { Concurrency = 5 });
builder.Services.AddHealthChecks().AddRaftQueue();
WebApplication app = builder.Build();

app.Use(
    async (context, next) =>
    {
        try
        {
            await next(context);
        }
        catch (RaftQueueException exception) when (exception.Status is 0 or >= 500)
        {
            app.Logger.LogError("The job queue is unavailable: {Error}", exception.Message);
            await Results
                .Problem("Exports are not available at the moment. Please try again in a minute.", statusCode: 503)
                .ExecuteAsync(context);
        }
    }
);

app.MapPost("/exports", async (Export export, RaftQueueClient queue) =>
{
    EnqueuedJob job = await queue.EnqueueAsync("exports", export);
    return Results.Accepted($"/exports/{job.Id}", new { job.Id });
});

app.MapGet("/exports/{id}", async (string id, RaftQueueClient queue) => await queue.GetJobAsync(id) is { } job
        ? Results.Ok(
            new
            {
                State = job.State.ToString(),
                Progress = job.Progress?.To<int>(),
                Result = job.Result?.To<ExportResult>(),
                job.Error,
            }
        )
        : Results.NotFound());

app.MapHealthChecks("/healthz");
app.Run();
