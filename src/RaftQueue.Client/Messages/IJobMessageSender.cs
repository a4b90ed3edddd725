namespace RaftQueue.Client;

/// <summary>Sends messages to jobs, whose handlers read them with <c>ReceiveAsync</c>.</summary>
public interface IJobMessageSender
{
    /// <summary>Stores a message for a job's handler to receive, now or later. The call does not wait for the handler.</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="name">The name by which the handler receives the message, in at most 256 bytes of UTF-8.</param>
    /// <param name="payload">The message's data, which is serialized like a job's payload.</param>
    /// <param name="key">
    /// Identifies the message, such as by a webhook's event id. Of a job's messages with the same key, only the first is stored.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="RaftQueueException">
    /// The job does not exist (<c>job_not_found</c>), has succeeded or was cancelled (<c>wrong_state</c>), or would hold more
    /// than 1,000 messages or 4 MiB (<c>payload_too_large</c>).
    /// </exception>
    Task<SentMessage> SendAsync<T>(
        string id,
        string name,
        T payload,
        string? key = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>Stores a message for the holder of a unique key or, if the key is free, the newest job that had it.</summary>
    /// <inheritdoc cref="SendAsync"/>
    Task<SentMessage> SendByUniqueKeyAsync<T>(
        string queue,
        string uniqueKey,
        string name,
        T payload,
        string? key = null,
        CancellationToken cancellationToken = default
    );
}
