using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Failover;

internal sealed class TaskHandler : IJobHandler<Script>
{
    public async Task HandleAsync(Script job, JobContext context, CancellationToken cancellationToken)
    {
        void Emit(string name, object? value = null) =>
            Console.WriteLine(
                JsonSerializer.Serialize(
                    new
                    {
                        Event = name,
                        context.Job.Id,
                        job.Name,
                        context.Fence,
                        AtMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
                        Value = value,
                    },
                    JsonSerializerOptions.Web
                )
            );

        Emit("started");
        if (job.IsInvalid)
            throw new PermanentFailureException("The payload is invalid on purpose.");
        if (context.Attempt <= job.Failures)
            throw new InvalidOperationException("The attempt fails on purpose.");
        for (int step = 0; step < job.Steps; step++)
        {
            if (step > 0)
                Emit("received", (await context.ReceiveAsync<int>($"receive-{step}", "paid", TimeSpan.FromHours(1)))!.Payload);
            Emit("stepped", await context.StepAsync($"step-{step}", () => ExecuteAsync(step)));
        }

        Task<long> ExecuteAsync(int step)
        {
            Emit("executed", step);
            return Task.FromResult(context.Fence);
        }

        for (int done = 0; done < job.Reports; done++)
        {
            Emit("reported", done);
            context.Progress = JsonText.From(new { context.Fence, Done = done });
            await Task.Delay(job.WorkMs, cancellationToken);
        }

        if (job.Then is { } next)
            context.Then(
                next.Queue,
                next.Payload with
                {
                    ParentFence = context.Fence,
                },
                new() { Type = "task", Group = next.Group }
            );
        context.SetResult(
            new
            {
                context.Fence,
                job.Revision,
                job.ParentFence,
            }
        );
        Emit("ended");
    }
}

internal sealed class ChangeHandler : IBatchJobHandler<Script>
{
    public async Task HandleAsync(IReadOnlyList<BatchJob<Script>> jobs, CancellationToken cancellationToken)
    {
        foreach (BatchJob<Script> job in jobs)
        {
            try
            {
                await new TaskHandler().HandleAsync(job.Payload, job.Context, cancellationToken);
            }
            catch (InvalidOperationException exception)
            {
                job.Context.Outcome = JobOutcome.Failed(exception.Message);
                return;
            }
        }
    }
}
