// A web application that responds immediately and does the work in the background, as a storage service does for long exports:
//   POST /exports {"customer":7}  → 202 with the URL to poll
//   GET /exports/ID               → the progress, and finally the result
// The cluster's address is ConnectionStrings:queue in appsettings.json. The AppHost in samples/aspire sets it instead.
using Exports;
using RaftQueue.Client;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddRaftQueueClient("queue");
builder.Services.AddJobHandler<Export, ExportHandler>(options => options.Concurrency = 5);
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

app.MapPost("/exports", async (Export export, IRaftQueueClient queue) =>
{
    EnqueuedJob job = await queue.EnqueueAsync(export);
    return Results.Accepted($"/exports/{job.Id}", new { job.Id });
});

app.MapGet("/exports/{id}", async (string id, IRaftQueueClient queue) => await queue.GetJobAsync(id) is { } job
        ? Results.Ok(
            new
            {
                State = (job.HasFailed ? JobState.Dead : job.State).ToString(),
                Progress = job.Progress?.To<int>(),
                Result = job.Result?.To<ExportResult>(),
                // The job's own error has a stack trace, which is for the dashboard and not for callers.
                Error = job.HasFailed ? "The export failed." : null,
            }
        )
        : Results.NotFound());

app.MapHealthChecks("/healthz");
app.Run();
