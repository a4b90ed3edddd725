using Quartz;

namespace Probes;

internal static class QuartzProbe
{
    private static readonly TaskCompletionSource Started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private static readonly TaskCompletionSource MayFinish = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private static readonly SemaphoreSlim Failures = new(0);

    public static async Task RunAsync()
    {
        var scheduler = await QuartzSchedulerBuilder.Create(_ => { }).BuildScheduler();
        await scheduler.Start();
        await scheduler.ScheduleJob(JobBuilder.Create<Blocking>().WithIdentity("job").StoreDurably().Build(), OneOff());
        await Started.Task;
        Console.WriteLine($"Throw while running: {await ScheduleAgainAsync(scheduler)}");
        MayFinish.SetResult();
        while (await scheduler.GetTrigger(new TriggerKey("key")) is not null)
            await Task.Delay(20);
        Console.WriteLine($"Throw when finished: {await ScheduleAgainAsync(scheduler)}");

        var recurring = TriggerBuilder.Create().WithCronSchedule("* * * * * ?").WithOverlapPolicy(OverlapPolicy.Skip).Build();
        await scheduler.ScheduleJob(JobBuilder.Create<Failing>().Build(), recurring);
        for (var i = 0; i < 3; i++)
            await Failures.WaitAsync();
        Console.WriteLine("Skip: fired three times");
        await scheduler.Shutdown();
    }

    private static ITrigger OneOff() => TriggerBuilder.Create().WithIdentity("key").ForJob(new JobKey("job")).StartNow().Build();

    private static async Task<string> ScheduleAgainAsync(IScheduler scheduler)
    {
        try
        {
            await scheduler.ScheduleTrigger(OneOff(), TriggerConflict.Throw);
            return "accepted";
        }
        catch (ObjectAlreadyExistsException)
        {
            return "rejected";
        }
    }

    public sealed class Blocking : IJob
    {
        public async ValueTask Execute(IJobExecutionContext context, CancellationToken cancellationToken)
        {
            Started.TrySetResult();
            await MayFinish.Task;
        }
    }

    public sealed class Failing : IJob
    {
        public ValueTask Execute(IJobExecutionContext context, CancellationToken cancellationToken)
        {
            Failures.Release();
            throw new InvalidOperationException("The job always fails.");
        }
    }
}
