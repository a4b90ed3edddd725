using RaftQueue.Client;
using RaftQueue.Client.Workers;

namespace RaftQueue.Upgrade;

/// <summary>A job that receives one message under the previous release, and waits for another across the upgrade.</summary>
internal sealed class WaitingOrder(RaftQueueClient client, Checks checks)
{
    private const string Queue = "waiting";

    private string _id = "";

    public async Task BeginAsync()
    {
        _id = (await client.EnqueueAsync(Queue, 10)).Id;
        await client.SendAsync(_id, "paid", 3);
        checks.That("an order waits for its second message", await WorkAsync() is { State: JobState.Scheduled });
    }

    public async Task FinishAsync()
    {
        string? code = null;
        try
        {
            await client.ChangeAsync(_id, new JobChange { Payload = JsonText.Parse("11") });
        }
        catch (RaftQueueException exception)
        {
            code = exception.Code;
        }

        checks.That("an edit does not delete its message", code == "wrong_state", $"{code}");
        await client.SendAsync(_id, "paid", 7);
        JobInfo? job = await WorkAsync();
        checks.That("the order finishes with both messages", job is { State: JobState.Succeeded, Result.Text: "10" }, $"{job}");
    }

    private async Task<JobInfo?> WorkAsync()
    {
        var options = new WorkerOptions { Queues = [Queue], StopWhenEmpty = true };
        await new Worker(client, options, HandleAsync).RunAsync(CancellationToken.None);
        return await client.GetJobAsync(_id);
    }

    private static async Task<JobOutcome> HandleAsync(RunningJob job, CancellationToken cancellationToken)
    {
        JobMessage<int>? first = await job.ReceiveAsync<int>("first", "paid", TimeSpan.FromDays(1));
        JobMessage<int>? second = await job.ReceiveAsync<int>("second", "paid", TimeSpan.FromDays(1));
        return JobOutcome.Done(JsonText.Parse($"{first!.Payload + second!.Payload}"));
    }
}
