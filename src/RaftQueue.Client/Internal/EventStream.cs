using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>Reads server-sent events, and reconnects after the last event received.</summary>
internal sealed class EventStream(ApiClient api)
{
    /// <summary>
    /// The server writes to an idle stream every 15 seconds, so a longer silence means that the connection is dead.
    /// </summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(40);

    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(100);

    public async IAsyncEnumerable<JobEvent> WatchAsync(
        string? queue,
        string? after,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        string path = "v1/events" + (queue is null ? "" : "?queue=" + Uri.EscapeDataString(queue));
        while (true)
        {
            ApiResponse response = await api.SendAsync(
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
            return await api.WatchReadAsync(response, read, timeout).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is IOException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }
}
