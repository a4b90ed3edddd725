using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Faktory;

internal static class QueueNames
{
    /// <summary>The queue that is used if a job or a fetch does not name one.</summary>
    public const string Default = "default";

    private const int PageRows = 1000;

    public delegate void Visit(scoped in QueueView queue);

    public static byte[] Validate(string name)
    {
        byte[] utf8 = Encoding.UTF8.GetBytes(name);
        return QueueName.IsValid(utf8)
            ? utf8
            : throw new FaktoryException("queue names must consist of 1 to 128 characters from A-Z, a-z, 0-9 and . _ : -");
    }

    /// <summary>Visits all queues, using this node's local state.</summary>
    public static async Task ReadAllAsync(QueueService queues, Caller caller, Visit visit)
    {
        string after = "";
        for (bool hasMore = true; hasMore; )
        {
            ReadOutcome[] reads = await queues.ListAsync(caller, ReadConsistency.Stale, Encoding.UTF8.GetBytes(after), PageRows);
            if (Array.Exists(reads, static read => !read.Decided))
                throw new FaktoryException("this node has no state yet");
            (IReadOnlyList<NamedRows.Row> rows, hasMore) = NamedRows.Merge(reads, PageRows);
            foreach (NamedRows.Row row in rows)
            {
                var reader = new MessagePackReader(row.Encoded.Span);
                Invariant.That(QueueView.TryRead(ref reader, out QueueView queue), "a queue in a listing can be read");
                visit(queue);
                after = row.Name;
            }
        }
    }
}
