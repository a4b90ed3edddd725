// Uses RaftQueue.Testing. A cron schedule and a named limit reach the bundled server and its dependencies.
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Testing;

await using ServiceProvider services = new ServiceCollection()
    .AddJobHandler<string, EmptyHandler>("mail")
    .AddTestQueue()
    .BuildServiceProvider();
TestQueue queue = services.GetRequiredService<TestQueue>();
await queue.Client.Administration.PutLimitAsync("smtp", new() { Concurrency = 1 });
NewJob mail = NewJob.Of("ada@example.org") with { Limits = ["smtp"] };
await queue.Client.PutScheduleAsync("yearly", new NewSchedule("mail") { Cron = "@yearly", Job = mail });
await queue.Client.Administration.RunScheduleAsync("yearly");
await queue.RunDueJobsAsync();
Console.WriteLine(queue.Jobs[0].State);

internal sealed class EmptyHandler : IJobHandler<string>
{
    public Task HandleAsync(string job, JobContext context, CancellationToken cancellationToken) => Task.CompletedTask;
}
