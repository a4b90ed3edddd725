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

    /// <summary>Visits all queues, including the effects of every command that completed on any node.</summary>
    public static async Task ReadAllAsync(RetryingRequests requests, Caller caller, Visit visit)
    {
        string after = "";
        for (bool hasMore = true; hasMore; )
        {
            byte[] cursor = Encoding.UTF8.GetBytes(after);
            ReadOutcome[] reads = await requests.ReadAllAsync(
                () => requests.Services.Queues.ListAsync(caller, ReadConsistency.Linearizable, cursor, PageRows),
                CancellationToken.None
            );
            if (Array.FindIndex(reads, static read => !read.Decided) is >= 0 and var failed)
                throw FaktoryException.Of(reads[failed], requests.IsStopping);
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
