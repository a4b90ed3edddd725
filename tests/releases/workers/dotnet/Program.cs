// The .NET worker of the saved releases. ../../README.md describes its arguments and its handler.
using RaftQueue.Client;
using RaftQueue.Client.Workers;
using RaftQueue.ReleaseWorker;

(string name, string[] queues) = (args[0], args[1..]);
using var client = new RaftQueueClient(
    new RaftQueueClientOptions
    {
        Servers = [.. Environment.GetEnvironmentVariable("RAFTQUEUE_SERVER")!.Split(',').Select(server => new Uri(server))],
        Token = Environment.GetEnvironmentVariable("RAFTQUEUE_TOKEN"),
    }
);
var options = new WorkerOptions
{
    Queues = queues,
    Name = name,
    Concurrency = 20,
    OnError = Console.Error.WriteLine,
};
await new Worker(client, options, (job, _) => new Saga(job, name).RunAsync()).RunAsync(CancellationToken.None);
