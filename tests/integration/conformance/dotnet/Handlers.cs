using System.Text.Json;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Conformance;

/// <summary>A script is the payload of a job, and lists the steps that its handler performs.</summary>
internal sealed record Script(
    string Name,
    JsonElement? Progress = null,
    JsonElement? FinalProgress = null,
    string? Log = null,
    string? Gate = null,
    bool Starve = false,
    bool IgnoreCancellation = false,
    string[]? Then = null,
    string? Outcome = null,
    long DelayMs = 0,
    int SleepMs = 0,
    int Steps = 0,
    int StepBytes = 0,
    int StepSleepMs = 0,
    int? ResultBytes = null,
    int? ThenBytes = null,
    Receive[]? Receives = null,
    string? Reaction = null
);

internal sealed record Receive(string Message, long? TimeoutMs, bool Integer = false);

internal sealed class TaskHandler(ILogger<TaskHandler> logger) : ScriptHandler("task", logger);

internal sealed class NewerHandler(ILogger<NewerHandler> logger) : ScriptHandler("newer", logger);

internal sealed class BatchTaskHandler(ExtraOptions extra) : BatchScriptHandler("task", extra);

internal sealed class BatchNewerHandler(ExtraOptions extra) : BatchScriptHandler("newer", extra);

internal abstract class BatchScriptHandler(string name, ExtraOptions extra) : IBatchJobHandler<Script>
{
    public async Task HandleAsync(IReadOnlyList<BatchJob<Script>> jobs, CancellationToken cancellationToken)
    {
        Events.Print(new { Event = "batch", Ids = jobs.Select(job => job.Context.Job.Id) });
        foreach (BatchJob<Script> job in jobs)
        {
            try
            {
                await ScriptHandler.RunAsync(name, job.Payload, job.Context, line => job.Log(line), job.CancellationToken);
            }
            catch (Exception exception)
                when (job.Payload.Outcome is not ("throwAll" or "deadAll") && !cancellationToken.IsCancellationRequested)
            {
                job.Context.Outcome = JobOutcome.Failed(exception.Message);
            }

            if (extra.Batch!.Ordered && !job.Context.Outcome.IsSuccess)
                return;
        }
    }
}

internal abstract class ScriptHandler(string name, ILogger logger) : IJobHandler<Script>
{
    public Task HandleAsync(Script job, JobContext context, CancellationToken cancellationToken) =>
        RunAsync(name, job, context, line => logger.LogInformation("{Line}", line), cancellationToken);

    public static async Task RunAsync(
        string name,
        Script job,
        JobContext context,
        Action<string> log,
        CancellationToken cancellationToken
    )
    {
        Events.Print(
            new
            {
                Event = "started",
                context.Job.Id,
                Handler = name,
                context.Fence,
                At = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            }
        );
        if (job.Progress is { } progress)
            context.Progress = JsonText.From(progress);
        if (job.Log is not null)
            log(job.Log);
        for (int i = 0; i < job.Steps; i++)
        {
            await context.StepAsync($"step-{i}", () => Task.FromResult(new string('x', job.StepBytes)));
            if (job.StepSleepMs > 0)
                await context.SleepAsync($"sleep-{i}", TimeSpan.FromMilliseconds(job.StepSleepMs));
        }

        await ReceiveAndReactAsync(job, context);
        if (job.Starve)
            Starve(job.Gate!, context.Job.Id);
        try
        {
            await Task.Delay(job.SleepMs, cancellationToken);
            while (job.Gate is not null && !File.Exists(job.Gate))
                await Task.Delay(50, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            Events.Print(new { Event = "cancelled", context.Job.Id });
            if (!job.IgnoreCancellation)
                throw;
        }

        if (job.FinalProgress is { } finalProgress)
            context.Progress = JsonText.From(finalProgress);
        foreach (string queue in job.Then ?? [])
            context.Then(queue, new { job.Name, context.Fence });
        if (job.ThenBytes is { } thenBytes)
            context.Then(context.Job.Queue, new string('x', thenBytes));
        if (job.Outcome != "none")
            context.Outcome = OutcomeOf(job, context);
    }

    private static JobOutcome OutcomeOf(Script job, JobContext context) =>
        job.Outcome switch
        {
            "throw" or "throwAll" => throw new InvalidOperationException("failed on purpose"),
            "deadAll" => throw new PermanentFailureException("failed on purpose"),
            "dead" => JobOutcome.Dead("failed on purpose"),
            "retry" => JobOutcome.Failed("failed on purpose", TimeSpan.FromMilliseconds(job.DelayMs)),
            "snooze" => JobOutcome.Release(TimeSpan.FromMilliseconds(job.DelayMs)),
            "reschedule" => JobOutcome.Reschedule(TimeSpan.FromMilliseconds(job.DelayMs)),
            "join" => JobOutcome.Done(
                JsonText.From(context.GetDependencyResults<string>().Select(text => text?.Length).ToList())
            ),
            _ when job.ResultBytes is { } bytes => JobOutcome.Done(JsonText.FromString(new string('x', bytes))),
            _ => JobOutcome.Done(JsonText.From(new { context.Fence })),
        };

    private static async Task ReceiveAndReactAsync(Script job, JobContext context)
    {
        JobCursor<int>? cursor = job.Reaction == "advance" ? context.Cursor("before", 0) : null;
        foreach ((int call, Receive receive) in (job.Receives ?? []).Index())
            await (
                receive.Integer ? ReceiveAsync<int>(context, call, receive) : ReceiveAsync<JsonElement>(context, call, receive)
            );
        if (job.Reaction == "step")
            await context.StepAsync("reaction", () => Task.CompletedTask);
        if (job.Reaction == "failingStep" && !File.Exists(job.Gate))
            await context.StepAsync("reaction", () => Task.FromException(new IOException("failed on purpose")));
        if (job.Reaction == "sleep")
            await context.SleepAsync("reaction", TimeSpan.Zero);
        cursor?.Advance(1);
    }

    private static async Task ReceiveAsync<T>(JobContext context, int call, Receive receive)
    {
        var timeout = TimeSpan.FromMilliseconds(receive.TimeoutMs ?? Timeout.Infinite);
        JobMessage<T>? received = await context.ReceiveAsync<T>($"receive-{call}", receive.Message, timeout);
        object?[]? message = received is null ? null : [received.Index, received.Payload];
        Events.Print(
            new
            {
                Event = "received",
                context.Job.Id,
                context.Job.Runs,
                call,
                message,
            }
        );
    }

    /// <summary>The pool adds threads far too slowly to get past this many blocking work items.</summary>
    private static void Starve(string gate, string id)
    {
        for (int i = 0; i < 1500; i++)
            ThreadPool.QueueUserWorkItem(_ => WaitForGate());
        Events.Print(new { Event = "starved", Id = id });

        void WaitForGate()
        {
            while (!File.Exists(gate))
                Thread.Sleep(50);
        }
    }
}
