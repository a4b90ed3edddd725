using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.FailoverTimes;

/// <summary>Helpers that fill a queue with many jobs, and later lease the jobs to check which of them still exist.</summary>
internal static class Jobs
{
    public const int Batch = 1000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>Enqueues jobs of 100 bytes.</summary>
    public static void Fill(ClusterNode node, string queue, int jobs)
    {
        string job = $"{{\"payload\":\"{new string('x', 98)}\"}}";
        byte[] body = Encoding.ASCII.GetBytes($"{{\"jobs\":[{string.Join(',', Enumerable.Repeat(job, Batch))}]}}");
        byte[] request = HttpSocket.Request(node.Address, "POST", $"/v1/queues/{queue}/jobs", null, body);
        using var socket = new HttpSocket(node.Address, Timeout);
        for (int done = 0; done < jobs; done += Batch)
        {
            int status = socket.Exchange(request);
            if (status != 201)
                throw new IOException($"An enqueue returned {status}: {Encoding.UTF8.GetString(socket.Body)}");
        }
    }

    public static long CountReady(ClusterNode node, string queue) =>
        node.CountJobs(queue, "ready") ?? throw new IOException($"Queue {queue} cannot be read.");

    /// <summary>
    /// Leases all jobs of a queue, for long enough that none is redelivered. Returns their ids in delivery order.
    /// </summary>
    public static List<string> LeaseAll(ClusterNode node, string queue)
    {
        byte[] body = Encoding.ASCII.GetBytes(
            string.Create(CultureInfo.InvariantCulture, $$"""{"queues":["{{queue}}"],"maxJobs":{{Batch}},"leaseMs":3600000}""")
        );
        byte[] request = HttpSocket.Request(node.Address, "POST", "/v1/leases", null, body);
        using var socket = new HttpSocket(node.Address, Timeout);
        var ids = new List<string>();
        while (true)
        {
            int status = socket.Exchange(request);
            if (status != 200)
                throw new IOException($"A lease request returned {status}: {Encoding.UTF8.GetString(socket.Body)}");
            using JsonDocument document = JsonDocument.Parse(socket.Body.ToArray());
            JsonElement jobs = document.RootElement.GetProperty("jobs");
            if (jobs.GetArrayLength() == 0)
                return ids;
            ids.AddRange(jobs.EnumerateArray().Select(job => job.GetProperty("id").GetString()!));
        }
    }
}
