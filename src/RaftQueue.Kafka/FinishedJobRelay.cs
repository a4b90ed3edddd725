using System.Text.Json;
using System.Threading.Channels;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Models;
using RaftQueue.Commands;
using RaftQueue.Output;

namespace RaftQueue.Kafka;

/// <summary>
/// Publishes every finished job to a Kafka topic, at least once. It follows the cluster's event stream and, after a gap in the
/// stream, republishes all finished jobs that the cluster still retains.
/// </summary>
/// <param name="client">A client that retries while the cluster is unavailable.</param>
/// <param name="topic">The destination topic.</param>
/// <param name="queues">The queues whose jobs are published, or empty for all queues.</param>
/// <param name="withPayload">Whether records include the jobs' payloads.</param>
internal sealed class FinishedJobRelay(RaftQueueClient client, KafkaTopic topic, IReadOnlyList<string> queues, bool withPayload)
{
    private const int MaxBatchSize = 100;
    private const int MaxConcurrentReads = 16;

    // Large enough to keep reading events during a long republish of all retained jobs. Otherwise the relay would miss events
    // again and have to start over.
    private const int MaxBufferedEvents = 1_000_000;
    private const int PositionEveryMs = 1_000;

    /// <summary>
    /// The pause after a batch that was not full. Events that arrive close together are then published as one batch, so the
    /// position in the event stream is saved to Kafka only once for them.
    /// </summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>Runs until cancelled.</summary>
    /// <exception cref="RaftQueueException">The cluster rejects this client.</exception>
    /// <exception cref="Confluent.Kafka.KafkaException">Kafka rejects the records.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        ClusterInfo cluster = await client.Administration.GetClusterAsync(cancellationToken);
        await CheckPermissionsAsync(cancellationToken);
        // The relay's identity includes its queues, so that a relay with a different set of queues ignores the saved position.
        string relay = string.Join('/', queues.Order(StringComparer.Ordinal).Prepend(cluster.ClusterId));
        (string Event, DateTimeOffset At)? saved = await topic.FindPositionAsync(relay, cancellationToken);

        // Without a saved position, start at the beginning of each shard's log. If the cluster no longer has those events, the
        // stream starts with a gap event, which causes all retained jobs to be published.
        string after = saved?.Event ?? string.Join('-', cluster.Shards.Select(_ => "0"));
        topic.SavePosition(relay, after, saved?.At ?? DateTimeOffset.UtcNow);
        topic.Confirm(cancellationToken); // verifies that the topic exists before any jobs are sent
        // An empty topic is not fetched, so a missing permission to read it would otherwise show only after a restart.
        if (saved is null)
            await topic.FindPositionAsync(relay, cancellationToken);
        Colored.WriteError(
            saved is { } known
                ? $"resuming after {Times.Text(known.At)}."
                : "no earlier position: starting with the jobs that the cluster still retains."
        );

        DateTimeOffset? knownUntil = saved?.At;
        Channel<JobEvent> events = Channel.CreateBounded<JobEvent>(MaxBufferedEvents);
        _ = FollowAsync(after, events.Writer, cancellationToken);
        var batch = new List<JobEvent>(MaxBatchSize);
        while (await events.Reader.WaitToReadAsync(cancellationToken))
        {
            while (batch.Count < MaxBatchSize && events.Reader.TryRead(out JobEvent? jobEvent))
                batch.Add(jobEvent);
            if (batch.Exists(jobEvent => jobEvent.IsGap))
                await SendRetainedJobsAsync(knownUntil, cancellationToken);
            await SendAsync(batch.FindAll(IsWanted), cancellationToken);
            knownUntil = batch[^1].IsGap ? DateTimeOffset.UtcNow : batch[^1].At;
            topic.SavePosition(relay, batch[^1].Id, knownUntil.Value);
            if (batch.Count < MaxBatchSize)
                await Task.Delay(BatchDelay, cancellationToken);
            batch.Clear();
        }
    }

    /// <summary>
    /// Fails if the token may not see everything that the relay must publish. The cluster would omit those jobs or payloads
    /// without an error, and the saved position would move past them.
    /// </summary>
    private async Task CheckPermissionsAsync(CancellationToken cancellationToken)
    {
        SessionInfo session = await client.Api.GetSessionAsync(cancellationToken);
        if (queues.FirstOrDefault(queue => !session.Allows(TokenRole.Read, queue)) is { } forbidden)
            throw new RaftQueueException("forbidden", $"The token may not read the queue {forbidden}.");
        if (withPayload && !session.Payloads)
            throw new RaftQueueException("forbidden", "--payload needs a token that was created with --payloads.");
    }

    private bool IsWanted(JobEvent jobEvent) =>
        jobEvent.To is JobState.Succeeded or JobState.Dead or JobState.Cancelled
        && (queues.Count == 0 || queues.Contains(jobEvent.Queue, StringComparer.Ordinal));

    /// <summary>Copies the event stream to the channel. An exception is passed on to the channel's reader.</summary>
    private async Task FollowAsync(string after, ChannelWriter<JobEvent> into, CancellationToken cancellationToken)
    {
        try
        {
            long position = 0;
            await foreach (JobEvent jobEvent in client.Administration.WatchJobsAsync(new() { After = after }, cancellationToken))
            {
                // Events that are not published serve only to advance the saved position in the event stream, so passing on one
                // per second is enough.
                if (!jobEvent.IsGap && !IsWanted(jobEvent) && Environment.TickCount64 - position < PositionEveryMs)
                    continue;
                position = Environment.TickCount64;
                await into.WriteAsync(jobEvent, cancellationToken);
            }
        }
        catch (Exception exception)
        {
            into.Complete(exception);
        }
    }

    private async Task SendAsync(List<JobEvent> ended, CancellationToken cancellationToken)
    {
        var records = new JobRecord[ended.Count];
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentReads, CancellationToken = cancellationToken };
        await Parallel.ForAsync(0, records.Length, options, async (i, _) =>
            records[i] = await ReadAsync(ended[i], cancellationToken)
        );
        foreach (JobRecord record in records)
            topic.Send(record);
        topic.Confirm(cancellationToken);
    }

    private async Task<JobRecord> ReadAsync(JobEvent ended, CancellationToken cancellationToken)
    {
        try
        {
            using JsonDocument job = await client.Api.GetJsonAsync("v1/jobs/" + ended.Job, cancellationToken: cancellationToken);
            if (job.RootElement.GetProperty("state").ValueEquals(JobRecord.StateOf(ended)))
                return JobRecord.Of(job.RootElement, withPayload);
        }
        catch (RaftQueueException exception) when (exception.Code is "job_not_found" or "forbidden")
        {
            // The job has been removed, or moved to a queue that the token may not read, so the record is built from the event.
        }

        return JobRecord.Of(ended);
    }

    /// <summary>
    /// Publishes all finished jobs that the cluster still retains, to make up for events that were missed in the event stream.
    /// </summary>
    /// <param name="knownUntil">The time of the last event received before the missed ones, or null if it is unknown.</param>
    private async Task SendRetainedJobsAsync(DateTimeOffset? knownUntil, CancellationToken cancellationToken)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        (int sent, int missed) = (0, 0);
        foreach (string? queue in queues.DefaultIfEmpty())
        {
            string path =
                "v1/jobs?limit=1000&state=succeeded&state=dead&state=cancelled"
                + (queue is null ? "" : "&queue=" + Uri.EscapeDataString(queue));
            string? cursor = "";
            while (cursor is not null)
            {
                using JsonDocument page = await client.Api.GetJsonAsync(path + cursor, cancellationToken: cancellationToken);
                foreach (JsonElement job in page.RootElement.GetProperty("jobs").EnumerateArray())
                {
                    topic.Send(JobRecord.Of(job, withPayload));
                    sent++;
                    if (job.GetProperty("finishedAt").GetDateTimeOffset() > knownUntil)
                        missed++;
                }

                topic.Confirm(cancellationToken);
                cursor = page.RootElement.TryGetProperty("next", out JsonElement next)
                    ? "&cursor=" + Uri.EscapeDataString(next.GetString()!)
                    : null;
            }
        }

        Colored.WriteError(
            knownUntil is { } since
                ? $"events from {Times.Text(since)} to {Times.Text(now)} were missed. Sent all {sent} finished jobs that "
                    + $"the cluster retains, {missed} of them from that period. Jobs that are no longer retained are missing."
                : $"{sent} jobs that finished before {Times.Text(now)} were sent. "
                    + $"Jobs that the cluster no longer retains are missing."
        );
    }
}
