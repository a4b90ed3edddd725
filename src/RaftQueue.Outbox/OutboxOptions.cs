namespace RaftQueue.Outbox;

/// <summary>Configures an outbox that <c>AddRaftQueueOutbox</c> registers.</summary>
/// <remarks>
/// <see cref="Schema"/> and <see cref="DisableRelay"/> are first read from the configuration section <c>RaftQueue:Outbox</c>, or
/// <c>RaftQueue:Outbox:KEY</c> for a keyed client. If an option is unknown or invalid, the host fails to start with an
/// <see cref="Microsoft.Extensions.Options.OptionsValidationException"/>.
/// </remarks>
public sealed class OutboxOptions
{
    /// <summary>
    /// The key of the client to use, or null for the default client. The <see cref="JobOutbox"/> gets the same key. An outbox
    /// table serves one cluster, so the host fails to start if two clients relay the same database and schema.
    /// </summary>
    public string? ClientName { get; set; }

    /// <summary>The database schema that contains the tables, or null for the connection's default.</summary>
    public string? Schema { get; set; }

    /// <summary>
    /// Whether the relay runs elsewhere, for example as <c>raftqueue relay</c>. The health check is then added only if you pass a
    /// database to <c>AddRaftQueueOutbox</c>.
    /// </summary>
    public bool DisableRelay { get; set; }
}
