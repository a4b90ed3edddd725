using System.Globalization;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Sqs.Protocol;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Messages;

/// <summary>A validated message from a SendMessage or SendMessageBatch request, and its conversion to a job.</summary>
internal sealed class NewMessage
{
    /// <summary>
    /// The highest <c>maxAttempts</c> that a job can have. It is used to mean "unlimited", because SQS redelivers a message
    /// indefinitely unless the queue has a redrive policy.
    /// </summary>
    public const long UnlimitedAttempts = 1_000_000;

    /// <summary>
    /// A message attribute that overrides <c>DelaySeconds</c>, because some clients reject delays above 900 seconds.
    /// </summary>
    private const string DelayAttribute = "RaftQueue.DelayMs";

    private static readonly RetryPolicy ImmediateRetry = new(BackoffKind.Fixed, BaseMs: 0, MaxMs: 0, JitterPpm: 0);

    private readonly string _body;
    private readonly SortedDictionary<string, MessageAttribute> _attributes;
    private readonly SortedDictionary<string, MessageAttribute> _systemAttributes;
    private readonly long? _delayMs;
    private readonly QueueState _queue;
    private readonly FifoMetadata? _fifo;
    private readonly string? _tenant;

    private NewMessage(RequestFields fields, int maxBytes, QueueState queue)
    {
        _queue = queue;
        _body = fields.Required("MessageBody");
        if (!MessageText.IsValid(_body))
            throw new SqsException(
                new SqsError(
                    400,
                    "InvalidMessageContents",
                    "Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 "
                        + "to #xFFFD | #x10000 to #x10FFFF"
                )
            );
        _attributes = ReadAttributes(fields.NamedItems("MessageAttributes", "MessageAttribute"));
        _systemAttributes = ReadAttributes(fields.NamedItems("MessageSystemAttributes", "MessageSystemAttribute"));
        if (_systemAttributes.Any(static one => one is not { Key: SystemAttributes.TraceHeader, Value.DataType: "String" }))
            throw new SqsException(SqsError.Invalid("The only message system attribute is AWSTraceHeader, of type String."));
        if (
            int.TryParse(
                queue.StoredAttribute("MaximumMessageSize"),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out int queueMaxBytes
            )
        )
            maxBytes = Math.Min(maxBytes, queueMaxBytes);
        _delayMs = _attributes.TryGetValue(DelayAttribute, out MessageAttribute? delay)
            ? RequestFields.Number(DelayAttribute, delay.Text, 0, JobLimits.MaxDurationMs)
            : fields.Number("DelaySeconds", 0, JobLimits.MaxDurationMs / 1000) * 1000;
        byte[] utf8 = Encoding.UTF8.GetBytes(_body);
        BodyChecksum = MessageAttribute.ChecksumOf(utf8);
        if (
            utf8.Length
                + _attributes.Sum(static attribute => (long)Encoding.UTF8.GetByteCount(attribute.Key) + attribute.Value.Length)
            > maxBytes
        )
            throw new SqsException(
                SqsError.Invalid($"One or more parameters are invalid. Reason: Message must be shorter than {maxBytes} bytes.")
            );
        if (queue.IsFifo)
            _fifo = FifoMetadata.Read(fields, _body, queue);
        else
            _tenant = ReadTenant(fields);
    }

    public string BodyChecksum { get; }

    public string? AttributeChecksum => MessageAttribute.ChecksumOf(_attributes);

    public string? SystemAttributeChecksum => MessageAttribute.ChecksumOf(_systemAttributes);

    /// <summary>Reads and validates a message.</summary>
    /// <param name="fields">The fields of the request or of a batch entry.</param>
    /// <param name="maxBytes">The size limit for the body and attributes together.</param>
    /// <param name="queue">The destination queue.</param>
    public static NewMessage Read(RequestFields fields, int maxBytes, QueueState queue) => new(fields, maxBytes, queue);

    /// <summary>Adds the job that represents this message.</summary>
    /// <param name="nowMs">The current time in Unix milliseconds.</param>
    public void AddTo(ref EnqueueBuilder builder, long nowMs)
    {
        byte[] payload = MessageBody.ToPayload(_body);
        var headers = new List<KeyValuePair<string, string>>();
        if (StoredMessageAttributes.Store(_attributes, ref payload) is { } stored)
            headers.Add(KeyValuePair.Create(StoredMessageAttributes.Header, stored));
        if (_systemAttributes.TryGetValue(SystemAttributes.TraceHeader, out MessageAttribute? trace) && trace.Text is { } text)
            headers.Add(KeyValuePair.Create(SystemAttributes.TraceHeader, text));
        // The header keeps the id if the job gets no unordered group (see `JobSpec.UnorderedGroup`).
        if (_tenant is not null)
            headers.Add(KeyValuePair.Create(FifoMetadata.GroupField, _tenant));
        if (_fifo is not null)
            headers.Add(KeyValuePair.Create(FifoMetadata.DeduplicationField, _fifo.DeduplicationId));
        var task = CeleryTask.Find(_body);
        long? dueMs = _delayMs > 0 ? null : task?.DueMs;
        JobDefaults defaults = _queue.Settings.Defaults;
        if ((dueMs ?? (nowMs + (_delayMs ?? defaults.DelayMs))) is { } firstDueMs && firstDueMs > nowMs)
            headers.Add(KeyValuePair.Create(MessageLifetime.DueHeader, firstDueMs.ToString(CultureInfo.InvariantCulture)));
        using var content = new PooledBuffer();
        int start = JobContent.Begin(content);
        // Always write the headers, even if empty. Otherwise the job would inherit the queue's default job headers, which are
        // used to store the queue's SQS attributes.
        MessagePackWriter map = JobContent.Add(content, start, ContentField.Headers);
        map.WriteMapHeader(headers.Count);
        foreach ((string name, string value) in headers)
        {
            map.WriteString(name);
            map.WriteString(value);
        }

        if (task is not null)
            JobContent.Add(content, start, ContentField.Type).WriteString(task.Name);
        JobContent.Add(content, start, ContentField.Source).WriteString(MessageLifetime.Source);
        var job = new JobSpec
        {
            PayloadKind = PayloadKind.Json,
            Payload = payload,
            Content = JobContent.End(content, start),
            Priority = task?.Priority,
            DelayMs = dueMs is null ? _delayMs : null,
            RunAtMs = dueMs,
            // The job store would move an expired job to the dead-letter queue, whereas SQS deletes it. In a queue that has one,
            // the message therefore expires only when a receive reaches it.
            ExpireAfterMs = _queue.Settings is { DeadLetterQueue: not null, Defaults.ExpireAfterMs: not null }
                ? JobLimits.MaxDurationMs
                : null,
            Group = Encoding.UTF8.GetBytes(_fifo?.Group ?? ""),
            UnorderedGroup = Encoding.UTF8.GetBytes(_tenant ?? ""),
            UniqueKey = _fifo?.UniqueKey,
            UniqueUntil = UniqueUntil.Window,
            UniqueWindowMs = FifoMetadata.WindowMs,
            OnConflict = ConflictChoice.Return,
            MaxAttempts = defaults.MaxAttempts is null ? (int)UnlimitedAttempts : null,
            Retry = defaults.Retry is null or { BaseMs: 0 } ? ImmediateRetry : null,
        };
        builder.Add(job);
    }

    /// <summary>
    /// Returns the <c>MessageGroupId</c> of a message for a standard (non-FIFO) queue, or null if it has none. In such a queue,
    /// the id names a tenant, whose messages take turns with those of others but are not ordered. Throws if the message has a
    /// deduplication id.
    /// </summary>
    private static string? ReadTenant(RequestFields fields)
    {
        if (!string.IsNullOrEmpty(fields.Text(FifoMetadata.DeduplicationField)))
            throw new SqsException(
                SqsError.Invalid(
                    "The request includes the parameter MessageDeduplicationId, "
                        + "which is valid only for queues whose name ends with .fifo"
                )
            );
        return fields.Text(FifoMetadata.GroupField) is { Length: > 0 } group
            ? FifoMetadata.Checked(FifoMetadata.GroupField, group, JobLimits.MaxGroupBytes)
            : null;
    }

    private static SortedDictionary<string, MessageAttribute> ReadAttributes(
        IReadOnlyList<KeyValuePair<string, RequestFields>> given
    )
    {
        var attributes = new SortedDictionary<string, MessageAttribute>(StringComparer.Ordinal);
        foreach ((string name, RequestFields fields) in given)
            attributes[name] = MessageAttribute.Read(name, fields);
        return attributes;
    }
}
