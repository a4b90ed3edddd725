using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;
using static RaftQueue.Jobs.Tests.Support.MessageAndTreeBodies;

namespace RaftQueue.Jobs.Tests.Golden;

internal sealed partial class ClusterWorkload
{
    /// <summary>Drops messages in every way, and leaves a waiting job with messages for the checkpoints.</summary>
    private void UseMessages()
    {
        string queue = QueueOf(1, "orders");
        JobId id = cluster.Enqueue(queue, new PlainJob { Key = "order" })[0];
        for (int round = 0; round < 3; round++)
        {
            cluster.Run(queue, CommandType.Release, AwaitMessage(cluster.Lease(queue, 1)[0], index: 1));
            foreach (string key in (string[])["a", "a", "", "b"])
                cluster.Run(queue, CommandType.SendMessage, Send(default, "[1]", key, queue, "order"));
            cluster.Run(queue, CommandType.Release, AwaitMessage(cluster.Lease(queue, 1)[0], index: 2));
            cluster.Run(queue, CommandType.Reschedule, RescheduleAfter(cluster.Lease(queue, 1)[0], readCount: 2));
            LeaseToken lease = cluster.Lease(queue, 1)[0];
            cluster.Run(
                queue,
                round == 0 ? CommandType.Ack : CommandType.Release,
                round == 0 ? Bodies.Ack([lease]) : AwaitMessage(lease, 5)
            );
            cluster.Run(queue, CommandType.SendMessage, Send(id, new string('1', 10_000)));
            cluster.Run(queue, CommandType.Retry, Bodies.CancelOrRetry(id));
            if (round == 0)
                cluster.Run(queue, CommandType.Retry, Bodies.Retry(id, MessageChoice.Delete));
            if (round != 1)
                continue;
            var edited = new PlainJob { Payload = "22" };
            cluster.Run(
                queue,
                CommandType.Enqueue,
                Bodies.Enqueue(queue, single: false, [edited with { Key = "order", OnConflict = ConflictChoice.Replace }])
            );
            foreach (MessageChoice choice in Enum.GetValues<MessageChoice>())
                cluster.Run(
                    queue,
                    CommandType.Change,
                    Bodies.Change(id, ChangedFields.Payload, edited with { Payload = $"2{(int)choice}" }, messages: choice)
                );
        }
    }

    private void SucceedWithUnreadMessages()
    {
        string queue = QueueOf(1, "unread");
        JobId id = cluster.Enqueue(queue, new PlainJob())[0];
        for (int i = 0; i < 4; i++)
            cluster.Run(queue, CommandType.SendMessage, Send(id));
        const string State = """{"receives":{"a":{"message":"paid","index":0},"b":{"message":"paid","skipped":1}}}""";
        cluster.Run(queue, CommandType.Release, StoreState(cluster.Lease(queue, 1)[0], State));
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 1)));
    }

    private void CancelTrees()
    {
        (string queue, string other) = (QueueOf(0, "tree"), QueueOf(1, "tree"));
        JobId root = cluster.Enqueue(queue, new PlainJob())[0];
        for (int i = 0; i < 4; i++)
            cluster.Run(queue, CommandType.Release, FanOut(cluster.Lease(queue, 1)[0], queue, children: 6));
        LeaseToken running = cluster.Lease(queue, 1)[0];
        cluster.Enqueue(queue, Jobs(10, _ => new() { IsExternal = true, Parent = running.Job }));
        cluster.Enqueue(other, Jobs(4_100, _ => new() { IsExternal = true, Parent = root }));
        cluster.Run(queue, CommandType.CancelTree, CancelTree(root));
        cluster.Lease(queue, 3);
        cluster.Run(queue, CommandType.Release, FanOut(running, queue, children: 2));
        cluster.Settle();
        cluster.Settle(HourMs);
    }
}
