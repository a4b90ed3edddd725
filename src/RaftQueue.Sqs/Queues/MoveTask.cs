using System.Globalization;
using RaftQueue.Jobs;
using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Queues;

/// <summary>The description of a message move task, which is stored with the attributes of its source queue.</summary>
/// <param name="Handle">The id of the bulk operation that moves the messages.</param>
/// <param name="MessageCount">The number of messages that were waiting when the task started.</param>
/// <param name="CallId">Identifies the call that started the task, so that a retry of it returns this task.</param>
/// <param name="DestinationArn">The destination, or null if each message returns to the queue that it came from.</param>
internal sealed record MoveTask(
    string Handle,
    long StartedAtMs,
    long MessageCount,
    string CallId,
    string? DestinationArn,
    bool IsCancelled = false
)
{
    private const string Prefix = QueueState.AttributePrefix + "move.";

    /// <summary>Returns the tasks of a queue, newest first. Handles sort in the order in which the tasks started.</summary>
    public static IReadOnlyList<MoveTask> AllOf(QueueState queue) =>
        [
            .. queue
                .StoredHeaders.Where(static header => header.Key.StartsWith(Prefix, StringComparison.Ordinal))
                .Select(static header => Parse(header.Key[Prefix.Length..], header.Value))
                .OfType<MoveTask>()
                .OrderByDescending(static task => task.Handle, StringComparer.Ordinal),
        ];

    public void Save(SettingsPatch patch) =>
        patch.SetHeader(
            Prefix + Handle,
            string.Create(
                CultureInfo.InvariantCulture,
                $"{StartedAtMs},{MessageCount},{(IsCancelled ? 1 : 0)},{CallId},{DestinationArn}"
            )
        );

    public void Remove(SettingsPatch patch) => patch.SetHeader(Prefix + Handle, null);

    public void Write(ReplyWriter reply, string sourceArn, OperationView progress)
    {
        string status = (IsCancelled, progress) switch
        {
            (true, { Done: false }) => "CANCELLING",
            (true, _) => "CANCELLED",
            (_, { Done: false }) => "RUNNING",
            (_, { Skipped: > 0 }) => "FAILED",
            _ => "COMPLETED",
        };
        reply.TextIfAny("TaskHandle", status == "RUNNING" ? Handle : null);
        reply.Text("Status", status);
        reply.Text("SourceArn", sourceArn);
        reply.TextIfAny("DestinationArn", DestinationArn);
        reply.Number("ApproximateNumberOfMessagesMoved", progress.Changed);
        reply.Number("ApproximateNumberOfMessagesToMove", MessageCount);
        if (status == "FAILED")
            reply.Text(
                "FailureReason",
                "Some messages were not moved, for example because they have no source queue or are in flight."
            );
        reply.Number("StartedTimestamp", StartedAtMs);
    }

    /// <summary>Returns null for a header that does not describe a task. The HTTP API can write arbitrary headers.</summary>
    private static MoveTask? Parse(string handle, string text) =>
        text.Split(',', 5) is [var started, var count, var cancelled, var callId, var destination]
        && long.TryParse(started, NumberStyles.None, CultureInfo.InvariantCulture, out long startedAtMs)
        && long.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out long messageCount)
            ? new MoveTask(
                handle,
                startedAtMs,
                messageCount,
                callId,
                destination.Length == 0 ? null : destination,
                cancelled == "1"
            )
            : null;
}
