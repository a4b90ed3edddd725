using System.Text;
using RaftQueue.JobService;
using RaftQueue.Sqs.Messages;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Actions;

/// <summary>Removes leased messages that their queue must no longer deliver. See <see cref="MessageLifetime"/>.</summary>
internal static class Withholding
{
    /// <summary>
    /// Cancels expired messages, moves those that exceed the redrive policy to the dead-letter queue, and returns the rest. If a
    /// command is not applied, the message's lease expires and the next receive withholds it again.
    /// </summary>
    public static async Task<IReadOnlyList<ReceivedMessage>> FilterAsync(
        ActionContext context,
        QueueState queue,
        IReadOnlyList<ReceivedMessage> messages
    )
    {
        ReceivedMessage[] withheld = [.. messages.Where(message => IsWithheld(message, queue))];
        if (withheld.Length == 0)
            return messages;
        NodeServices services = context.Cluster.Services;
        // Cancelling a leased job takes effect when its lease ends, and then takes precedence over dead-lettering.
        JobOutcome[] cancelled = await Task.WhenAll(
            withheld
                .Where(message => message.HasExpired(queue))
                .Select(message => services.Jobs.CancelAsync(context.Caller, message.Job, ifVersion: null))
        );
        bool areCancelled = cancelled.All(static result => Cluster.ErrorOf(result.Outcome) is null);
        using LeaseVerbBatch batch = NackAsDead(
            services,
            queue,
            withheld.Where(message => areCancelled || !message.HasExpired(queue))
        );
        await services.Leases.FinishAsync(context.Caller, batch);
        return [.. messages.Except(withheld)];
    }

    private static bool IsWithheld(ReceivedMessage message, QueueState queue) =>
        message.HasExpired(queue) || message.Lifetime?.ExceedsRedrivePolicy(queue) == true;

    private static LeaseVerbBatch NackAsDead(NodeServices services, QueueState queue, IEnumerable<ReceivedMessage> messages)
    {
        var batch = new LeaseVerbBatch(LeaseVerb.Nack, services.ShardCount, key: null);
        foreach (ReceivedMessage message in messages)
        {
            ReadOnlySpan<byte> error = message.HasExpired(queue)
                ? "retention period ended"u8
                : MessageLifetime.TooManyReceivesError;
            batch.Add(Encoding.UTF8.GetBytes(message.Token), new LeaseUpdate { Dead = true, Error = error });
        }

        return batch;
    }
}
