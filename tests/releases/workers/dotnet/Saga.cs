using RaftQueue.Client;
using RaftQueue.Client.Workers;

namespace RaftQueue.ReleaseWorker;

internal sealed class Saga(RunningJob job, string worker)
{
    private static readonly TimeSpan Week = TimeSpan.FromDays(7);

    private readonly Dictionary<string, string> _payload = job.Job.Payload!.Value.To<Dictionary<string, string>>()!;

    public async Task<JobOutcome> RunAsync()
    {
        List<string> values = [await StepAsync("first"), .. await Task.WhenAll(StepAsync("left"), StepAsync("right"))];
        try
        {
            await job.StepAsync("charge", () => throw new PermanentFailureException(Perform("charge")));
        }
        catch (StepException error) when (error.StepName == "charge")
        {
            values.Add(error.Message);
            values.Add(await StepAsync("refund"));
        }

        for (JobCursor<int> page = job.Cursor("page", 0); page.Value < 3; page.Advance(page.Value + 1))
        {
            if (page.Value == 2 && StopsAt("cursor"))
                await HangAsync();
            Perform($"page-{page.Value}");
        }

        values.AddRange(await WaitAsync());
        values.Add(await job.StepAsync("last", LastAsync));
        return JobOutcome.Done(JsonText.From(values));
    }

    private async Task<IEnumerable<string>> WaitAsync()
    {
        switch (_payload["stop"])
        {
            case "sleep":
                await job.SleepAsync("rest", TimeSpan.FromHours(1));
                return [];
            case "children":
                NewJob[] children = [new() { Queue = _payload["queue"] }, new() { Queue = _payload["queue"] }];
                return (await job.WaitForJobsAsync("children", children)).Select(child => child.Result!.Value.To<string>()!);
            case "event":
                string id = await job.CreateExternalAsync("approval", Week, new EnqueueOptions { Queue = _payload["queue"] });
                return [(await job.WaitForEventAsync("approval", id)).Result!.Value.To<string>()!];
#if HAS_MESSAGES
            case "message":
                string deposit = (await job.ReceiveAsync<string>("deposit", "paid", Week))!.Payload;
                return [deposit, (await job.ReceiveAsync<string>("balance", "paid", Week))!.Payload];
#endif
            default:
                return [];
        }
    }

    private async Task<string> LastAsync()
    {
        if (StopsAt("crash"))
            await HangAsync();
        if (StopsAt("retry"))
            throw new InvalidOperationException("unavailable");
        if (StopsAt("death"))
            throw new PermanentFailureException("rejected");
        return Perform("last");
    }

    private bool StopsAt(string stop) => worker == "old" && _payload["stop"] == stop;

    private Task HangAsync()
    {
        job.Progress = JsonText.FromString("hanging");
        return Task.Delay(Timeout.Infinite);
    }

    private Task<string> StepAsync(string step) => job.StepAsync(step, () => Task.FromResult(Perform(step)));

    private string Perform(string effect)
    {
        Console.WriteLine($"{job.Job.Id} {effect}");
        job.Log(effect);
        return $"{effect} by {worker}";
    }
}
