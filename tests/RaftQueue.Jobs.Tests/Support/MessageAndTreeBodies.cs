using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>Encodes the commands for trees, and for messages with the name "paid".</summary>
internal static class MessageAndTreeBodies
{
    public static byte[] Send(JobId id, string payload = "", string key = "", string queue = "", string uniqueKey = "") =>
        Command.Encode(
            (in MessagePackWriter writer) =>
                new SendMessageCommand
                {
                    Slot = id.Slot,
                    Sequence = id.Sequence,
                    Name = "paid"u8,
                    Payload = Encoding.UTF8.GetBytes(payload),
                    Key = Encoding.UTF8.GetBytes(key),
                    Queue = Encoding.UTF8.GetBytes(queue),
                    UniqueKey = Encoding.UTF8.GetBytes(uniqueKey),
                }.Write(writer)
        );

    public static byte[] AwaitMessage(LeaseToken token, int index) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                LeaseVerbCommand.WriteStart(writer, default, 1);
                new ReleaseItem
                {
                    Lease = LeaseReference.Of(token),
                    DelayMs = 86_400_000,
                    AwaitMessage = new([.. "paid"u8], index),
                }.Write(writer);
            }
        );

    public static byte[] StoreState(LeaseToken token, string state) =>
        ItemBodies.Of(CommandType.Release, [new ModelItem(token) { Resume = new(state) }]);

    public static byte[] RescheduleAfter(LeaseToken token, int readCount) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                LeaseVerbCommand.WriteStart(writer, default, 1);
                new RescheduleItem { Lease = LeaseReference.Of(token), FirstUnread = [new([.. "paid"u8], readCount)] }.Write(
                    writer
                );
            }
        );

    /// <summary>Encodes a release that waits for new children, and runs again even if they are cancelled.</summary>
    public static byte[] FanOut(LeaseToken token, string queue, int children) =>
        ItemBodies.Of(
            CommandType.Release,
            [
                new ModelItem(token)
                {
                    FollowUps = [.. Enumerable.Repeat(new ModelFollowUp(queue, new PlainJob()), children)],
                    DependsOn = [.. Enumerable.Range(0, children).Select(i => new Dependency { EarlierJob = i })],
                    RunsAfterFailure = true,
                },
            ]
        );

    public static byte[] CancelTree(JobId root) =>
        Command.Encode((in MessagePackWriter writer) => CancelTreeCommand.Write(writer, default, root, default));

    public static byte[] CancelEvents(JobId parent) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                default(CommandEnvelope).WriteStart(writer, 2);
                new CancelEventsCommand
                {
                    Operation = new OperationId(1, parent.Shard, 1),
                    Parents = [parent.Sequence],
                }.WriteContent(writer);
            }
        );
}
