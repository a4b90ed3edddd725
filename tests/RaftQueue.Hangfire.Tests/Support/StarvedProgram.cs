using System.Security.Cryptography.X509Certificates;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Client;

namespace RaftQueue.Hangfire.Tests;

/// <summary>
/// The entry point of this assembly, which <see cref="StarvedPoolTests"/> runs as a child process. It blocks every thread of its
/// thread pool until its standard input has a line.
/// </summary>
public static class StarvedProgram
{
    public const int Callers = 40;

    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(1);

    private static readonly ManualResetEventSlim Released = new();

    /// <param name="args">The mode, the queue, the token, the authority's certificate as PEM, and the servers.</param>
    public static void Main(string[] args)
    {
        var options = new RaftQueueClientOptions
        {
            Token = args[2],
            CertificateAuthorities = [X509Certificate2.CreateFromPem(args[3])],
            Servers = [.. args[4..].Select(server => new Uri(server))],
            MaxRetryDuration = TimeSpan.FromMinutes(1),
        };
        if (args[0] == "call")
            Call(options, queue: args[1]);
        else
            Serve(options, queue: args[1]);
    }

    /// <summary>Returns when no thread of the pool is left, and no further thread can be added.</summary>
    public static void BlockPool()
    {
        int threads = Environment.ProcessorCount;
        Assert.True(ThreadPool.SetMaxThreads(threads, threads));
        using var blocked = new SemaphoreSlim(0);
        for (int i = 0; i < threads; i++)
        {
            ThreadPool.QueueUserWorkItem(_ =>
            {
                blocked.Release();
                Released.Wait();
            });
        }

        for (int i = 0; i < threads; i++)
            blocked.Wait();
        Console.WriteLine("blocked");
    }

    public static void DoNothing() { }

    private static void Call(RaftQueueClientOptions options, string queue)
    {
        BlockPool();
        var storage = new RaftQueueStorage(new RaftQueueClient(options));
        var client = new BackgroundJobClient(storage);
        Thread[] callers =
        [
            .. Enumerable.Range(0, Callers).Select(_ => new Thread(() => client.Enqueue(queue, () => DoNothing()))),
        ];
        Array.ForEach(callers, caller => caller.Start());
        Array.ForEach(callers, caller => caller.Join());

        using IStorageConnection connection = storage.GetConnection();
        string id = client.Schedule(queue, () => DoNothing(), TimeSpan.FromHours(1));
        connection.SetJobParameter(id, "Note", "1");
        Assert.True(client.Requeue(id));
        Assert.True(client.Delete(id));
        Assert.True(client.Delete(Console.ReadLine()!));

        var recurring = new RecurringJobManager(storage);
        recurring.AddOrUpdate(queue, queue, () => DoNothing(), Cron.Yearly());
        Assert.Contains(queue, connection.GetAllItemsFromSet("recurring-jobs"));
        recurring.RemoveIfExists(queue);
        Console.WriteLine("done");
    }

    private static void Serve(RaftQueueClientOptions options, string queue)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddHangfire(config => config.UseRaftQueueStorage(options));
        builder.Services.AddRaftQueueHangfireServer(server => (server.Queues, server.LeaseDuration) = ([queue], Lease));
        builder.Build().Start();
        Console.ReadLine();
        Released.Set();
        Console.ReadLine();
    }
}
