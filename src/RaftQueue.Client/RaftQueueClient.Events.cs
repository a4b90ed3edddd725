using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// The server writes to an idle stream every 15 seconds, so a longer silence means that the connection is dead.
    /// </summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(40);

    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Streams job state changes from now until the call is cancelled. If a server becomes unavailable, the stream resumes on the
    /// next server after the last event received.
    /// </summary>
    /// <param name="queue">The queue to watch, or null for all queues.</param>
    /// <param name="after">If set, the stream starts after the event with this <see cref="JobEvent.Id"/>.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="RaftQueueException">No server responded within <see cref="RaftQueueClientOptions.RetryFor"/>.</exception>
    public async IAsyncEnumerable<JobEvent> WatchAsync(
        string? queue = null,
        string? after = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        string path = "v1/events" + (queue is null ? "" : "?queue=" + Uri.EscapeDataString(queue));
        while (true)
        {
            ApiResponse response = await _api.SendAsync(
                    new ApiRequest(HttpMethod.Get, path) { IsStream = true, LastEventId = after },
                    cancellationToken
                )
                .ConfigureAwait(false);
            using var reader = new StreamReader(response.Stream!);
            string? id = after;
            string? type = null;
            while (await ReadLineAsync(response, reader, cancellationToken).ConfigureAwait(false) is { } line)
            {
                if (line.StartsWith("id: ", StringComparison.Ordinal))
                    id = line[4..];
                if (line.StartsWith("event: ", StringComparison.Ordinal))
                    type = line[7..];
                // Events of other types come from a newer server and are skipped.
                if (type is null or "message" or "gap" && line.StartsWith("data: ", StringComparison.Ordinal))
                {
                    after = id;
                    yield return JsonSerializer.Deserialize(line.AsSpan(6), ClientJson.Default.JobEvent)! with
                    {
                        Id = id!,
                        IsGap = type is "gap",
                    };
                }

                if (line.Length > 0)
                    continue;
                // The server also sends ids without an event, to mark how far it has scanned. A reconnect resumes from there.
                after = id;
                type = null;
            }

            await Task.Delay(ReconnectDelay, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Reads the next line of the event stream. Returns null if the connection was closed, failed, timed out or was abandoned.
    /// </summary>
    private async Task<string?> ReadLineAsync(ApiResponse response, StreamReader reader, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(IdleTimeout);
        try
        {
            Task<string?> read = reader.ReadLineAsync(timeout.Token).AsTask();
            return await _api.WatchReadAsync(response, read, timeout).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is IOException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }
}
