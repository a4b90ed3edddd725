using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Tests the pause in message delivery between shards that a backup requests in order to capture a consistent state.
/// </summary>
public sealed class DeliveryPauseTests
{
    [Fact]
    public void APausedShardRejectsMessagesAndConfirmationsButServesClients()
    {
        using var shard = new Shard();
        AssertCode(ResultCode.Ok, shard.Run(CommandType.PauseDelivery, Pause(holder: 1, durationMs: 5_000)));
        IEnumerable<CommandType> messages = Enum.GetValues<CommandType>().Where(type => type.IsShardMessage());
        foreach (CommandType type in messages.Append(CommandType.Delivered))
            AssertCode(ResultCode.DeliveryPaused, shard.Run(type, Bodies.Empty()));
        Assert.Single(shard.Enqueue("q", new PlainJob()));
        Assert.Single(shard.Lease("q"));
    }

    [Fact]
    public void ARejectedMessageIsAcceptedAfterThePauseExpires()
    {
        using var shard = new Shard();
        byte[] message = Bodies.DeadLetter("dead", new PlainJob(), (6, 1));
        shard.Run(CommandType.PauseDelivery, Pause(holder: 1, durationMs: 5_000));
        shard.Advance(4_999);
        AssertCode(ResultCode.DeliveryPaused, shard.Run(CommandType.DeadLetter, message));
        shard.Advance(1);
        AssertCode(ResultCode.Ok, shard.Run(CommandType.DeadLetter, message));
        Assert.Equal(1, shard.Store.JobCount);
    }

    [Fact]
    public void OnlyTheHolderEndsAPause()
    {
        using var shard = new Shard();
        shard.Run(CommandType.PauseDelivery, Pause(holder: 1, durationMs: 5_000));
        AssertCode(ResultCode.DeliveryPaused, shard.Run(CommandType.PauseDelivery, Pause(holder: 2, durationMs: 0)));
        AssertCode(ResultCode.Ok, shard.Run(CommandType.PauseDelivery, Pause(holder: 1, durationMs: 0)));
        AssertCode(ResultCode.Ok, shard.Run(CommandType.PauseDelivery, Pause(holder: 2, durationMs: 5_000)));
        AssertCode(ResultCode.InvalidCommand, shard.Run(CommandType.PauseDelivery, Pause(holder: 2, durationMs: 5_001)));
    }

    internal static byte[] Pause(ulong holder, long durationMs)
    {
        using var buffer = new PooledBuffer();
        new PauseDeliveryCommand(holder, durationMs).Write(new MessagePackWriter(buffer));
        return buffer.WrittenSpan.ToArray();
    }

    private static void AssertCode(ResultCode expected, string result) =>
        Assert.StartsWith($"{expected} at", result, StringComparison.Ordinal);
}
