using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Sqs.Messages;

namespace RaftQueue.Sqs.Queues;

/// <summary>A queue as seen through SQS. A queue that does not exist is empty and has no settings.</summary>
internal sealed class QueueState
{
    /// <summary>
    /// SQS attributes that have no RaftQueue setting are stored in the queue's default job headers, under names with this prefix.
    /// </summary>
    public const string AttributePrefix = "sqs.";

    public const string TagPrefix = "sqs.tag.";

    private readonly byte[] _name;

    private QueueState(byte[] name) => _name = name;

    /// <summary>Gets whether the queue exists in the state that was read, which may be stale.</summary>
    public bool Exists { get; private init; }

    /// <summary>Gets whether the queue has settings. Without any, it may be removed when its last job is gone.</summary>
    public bool IsPermanent { get; private init; }

    /// <summary>Gets whether CreateQueue was called for the queue. A send or the HTTP API can also create it.</summary>
    public bool IsCreated => StoredAttribute(QueueAttributes.Created) is not null;

    public string Name => Encoding.ASCII.GetString(_name);

    /// <summary>Gets whether this is a FIFO queue, whose messages are grouped, deduplicated and delivered in order.</summary>
    public bool IsFifo => IsFifoName(_name);

    public QueueSettings Settings { get; private init; } = QueueSettings.None;

    /// <summary>
    /// Gets the number of messages that can be received, either now or after their predecessors in the group have finished.
    /// </summary>
    public long Visible { get; private init; }

    public long InFlight { get; private init; }

    public long Delayed { get; private init; }

    public long Dead { get; private init; }

    /// <summary>Gets the stored attributes and tags, keyed by their prefixed names.</summary>
    public IReadOnlyDictionary<string, string> StoredHeaders { get; private init; } =
        new Dictionary<string, string>(StringComparer.Ordinal);

    public IReadOnlyList<KeyValuePair<string, string>> Tags =>
        [
            .. from one in StoredHeaders
            where one.Key.StartsWith(TagPrefix, StringComparison.Ordinal)
            select KeyValuePair.Create(one.Key[TagPrefix.Length..], one.Value),
        ];

    /// <summary>Returns a stored attribute, or null if it is not set.</summary>
    public string? StoredAttribute(string name) => StoredHeaders.GetValueOrDefault(AttributePrefix + name);

    public bool IsTrue(string attribute) => string.Equals(StoredAttribute(attribute), "true", StringComparison.OrdinalIgnoreCase);

    public static bool IsFifoName(ReadOnlySpan<byte> name) => name.EndsWith(".fifo"u8);

    public static QueueState Empty(byte[] name) => new(name);

    /// <summary>Decodes the state of a queue.</summary>
    /// <param name="encoded">An encoded <see cref="QueueView"/>.</param>
    public static QueueState Read(byte[] name, ReadOnlySpan<byte> encoded)
    {
        var reader = new MessagePackReader(encoded);
        if (!QueueView.TryRead(ref reader, out QueueView view))
            throw new InvalidDataException("A queue returned by the state machine could not be decoded.");
        // The state machine omits a queue's settings from its response if they are too large. Treat the queue as having no
        // settings in that case.
        if (!QueueSettings.TryParse(view.Settings, out QueueSettings settings))
            settings = QueueSettings.None;
        return new QueueState(name)
        {
            Exists = true,
            IsPermanent = !new MessagePackReader(view.Settings).TryReadMapHeader(out int count) || count > 0,
            Settings = settings,
            Visible = view.CountOf(JobState.Ready) + view.CountOf(JobState.Blocked),
            InFlight = view.CountOf(JobState.Leased),
            Delayed = view.CountOf(JobState.Scheduled),
            Dead = view.CountOf(JobState.Dead),
            StoredHeaders = SystemAttributes.HeadersOf(settings.Defaults.Content),
        };
    }
}
