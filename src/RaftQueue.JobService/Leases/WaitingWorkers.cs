using System.Text;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Lists the workers whose lease requests are waiting for a job, with the queues that they poll.</summary>
internal static class WaitingWorkers
{
    /// <summary>
    /// Collects the waiting workers from all nodes that respond before <paramref name="timeoutToken"/> is signaled.
    /// </summary>
    public static async Task<SortedDictionary<string, SortedSet<string>>> ReadAsync(
        Node node,
        Caller caller,
        CancellationToken timeoutToken
    )
    {
        var workers = new SortedDictionary<string, SortedSet<string>>(StringComparer.Ordinal);
        foreach (ReadOnlyMemory<byte> leases in await node.WaitingLeasesAsync(timeoutToken).ConfigureAwait(false))
            Add(workers, caller, leases.Span);
        return workers;
    }

    /// <summary>
    /// Adds the workers and queues from one node's encoded lease commands. Multiple requests from the same worker are merged.
    /// </summary>
    private static void Add(SortedDictionary<string, SortedSet<string>> workers, Caller caller, ReadOnlySpan<byte> leases)
    {
        var reader = new MessagePackReader(leases);
        while (reader.Position < leases.Length)
        {
            // Stop at a command that cannot be read, which a node with another version may have written.
            if (!LeaseCommand.TryRead(leases[reader.Position..], out LeaseCommand command) || !reader.TrySkip())
                return;
            string worker = Encoding.UTF8.GetString(command.Worker);
            for (int i = 0; i < command.QueueCount; i++)
            {
                if (!command.Queues.TryReadString(out ReadOnlySpan<byte> queue) || !caller.MayUse(queue))
                    continue;
                if (!workers.TryGetValue(worker, out SortedSet<string>? queues))
                    workers.Add(worker, queues = new SortedSet<string>(StringComparer.Ordinal));
                queues.Add(Encoding.UTF8.GetString(queue));
            }
        }
    }
}
