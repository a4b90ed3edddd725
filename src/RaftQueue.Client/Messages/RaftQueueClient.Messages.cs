using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient : IJobMessageSender
{
    /// <inheritdoc/>
    public Task<SentMessage> SendAsync<T>(
        string id,
        string name,
        T payload,
        string? key = null,
        CancellationToken cancellationToken = default
    ) => SendMessageAsync(JobPath(id), new(name, ToJson(payload), key, UniqueKey: null), cancellationToken);

    /// <inheritdoc/>
    public Task<SentMessage> SendByUniqueKeyAsync<T>(
        string queue,
        string uniqueKey,
        string name,
        T payload,
        string? key = null,
        CancellationToken cancellationToken = default
    ) => SendMessageAsync(QueuePath(queue), new(name, ToJson(payload), key, uniqueKey), cancellationToken);

    private Task<SentMessage> SendMessageAsync(string path, MessageRequest message, CancellationToken cancellationToken) =>
        _api.SendAsync(
            Post(path + "/messages", message, ClientJson.Relaxed.MessageRequest, NewKey()),
            ClientJson.Default.SentMessage,
            cancellationToken
        );
}
