namespace RaftQueue.Client;

/// <summary>What steps, cursors and waits need from the worker, or from a unit test that takes its place.</summary>
internal interface IRunOwner
{
    RaftQueueClient Client { get; }

    CancellationToken HandlerToken { get; }

    /// <summary>False in a unit test, where the client only serializes values, and no job can be suspended.</summary>
    bool HasCluster { get; }

    /// <inheritdoc cref="JobRun.ClusterTimeMs"/>
    long ClusterTimeMs { get; }

    /// <inheritdoc cref="JobRun.StoreStateAsync"/>
    Task StoreStateAsync();

    /// <inheritdoc cref="JobRun.ReadMessagesAsync"/>
    Task<IReadOnlyList<ListedMessage>> ReadMessagesAsync(string name, int from);

    /// <inheritdoc cref="JobRun.Report"/>
    void Report(string code, string text);

    /// <inheritdoc cref="JobRun.WatchAsync"/>
    Task WatchAsync(Task ended, string subject, string cause, TimeSpan? stepTimeout);
}
