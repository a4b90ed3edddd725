// Sends one reminder a day to each of many users, each at their own time of day. A reminder is a small job that reschedules
// itself after it runs, so there is no user table to scan and the reminders are never all due together. A cluster can hold tens
// of millions of them. An idle worker sends reminders up to an hour early, which leaves less to do at busy times.
//   dotnet run -c Release -- [USERS]    (set RAFTQUEUE_SERVER unless `raftqueue dev` is running)
using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Client.Workers;

int users = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 100_000;
string servers = Environment.GetEnvironmentVariable("RAFTQUEUE_SERVER") ?? "http://127.0.0.1:8001";
var day = TimeSpan.FromDays(1);
using var queue = new RaftQueueClient([.. servers.Split(',').Select(server => new Uri(server))]);

// The unique key makes it safe to run this again, because a user who has a reminder does not get a second one.
await Parallel.ForEachAsync(Enumerable.Range(1, users).Chunk(1000), async (chunk, cancellationToken) =>
    await queue.EnqueueManyAsync(
        "reminders",
        [
            .. chunk.Select(user => new NewJob
            {
                Payload = JsonText.From(user),
                Delay = day * (user - 1) / users,
                Unique = new UniqueOptions($"user-{user}"),
            }),
        ],
        cancellationToken
    )
);
Console.WriteLine($"{users} users have a reminder.");

using var stop = new CancellationTokenSource();
Console.CancelKeyPress += (_, key) =>
{
    key.Cancel = true;
    stop.Cancel();
};
var options = new WorkerOptions
{
    Queues = ["reminders"],
    Concurrency = 100,
    PullAhead = TimeSpan.FromHours(1),
};
var worker = new Worker(queue, options, (run, _) =>
{
    // Adding the time that was gained keeps the reminder from moving an hour earlier every day.
    TimeSpan early = run.Job.RunAt > run.Job.StartedAt ? run.Job.RunAt.Value - run.Job.StartedAt.Value : TimeSpan.Zero;
    Console.WriteLine($"User {run.Job.Payload} gets reminder {run.Job.Runs + 1}, {early.TotalMinutes:0} min early.");
    return Task.FromResult(JobOutcome.Reschedule(day + early));
});
await worker.RunAsync(stop.Token);
