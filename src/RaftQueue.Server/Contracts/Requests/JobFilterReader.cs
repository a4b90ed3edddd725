using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Builds a job filter one criterion at a time. Each value is a string, whether it comes from a body or a query.
/// </summary>
public sealed class JobFilterReader(RequestLimits limits, RequestScratch scratch)
{
    public static readonly IReadOnlyList<string> Names =
    [
        "queue",
        "state",
        "type",
        "tag",
        "group",
        "uniqueKey",
        "worker",
        "createdAfter",
        "createdBefore",
        "retrying",
        "holdsGroup",
        "unreadMessages",
        "payloadContains",
        "errorContains",
        "parent",
        "tree",
        "id",
        "schedule",
        "failedAfter",
        "failedBefore",
    ];

    private static readonly Fields States = new([
        .. Enumerable.Range(0, JobStates.Count).Select(state => ((JobState)state).Text()),
    ]);

    private readonly List<byte[]> _tags = [];
    private readonly List<JobId> _ids = [];
    private int _states;
    private byte[] _type = [];
    private byte[] _group = [];
    private byte[] _uniqueKey = [];
    private byte[] _worker = [];
    private byte[] _payloadText = [];
    private byte[] _errorText = [];
    private byte[] _schedule = [];
    private JobId? _parent;
    private long? _createdAfterMs;
    private long? _createdBeforeMs;
    private long? _failedAfterMs;
    private long? _failedBeforeMs;
    private bool _holdsGroup;
    private bool _hasUnreadMessages;

    /// <summary>The queue that the filter selects, or empty for all queues.</summary>
    public byte[] Queue { get; private set; } = [];

    /// <summary>The job whose tree is selected, if any. It is not part of <see cref="ToFilter"/>.</summary>
    public JobId? Tree { get; private set; }

    /// <summary>
    /// True to select only jobs that are waiting for a retry after a failed attempt, false to exclude them, or null to select
    /// both.
    /// </summary>
    public bool? Retrying { get; set; }

    /// <summary>The newest criterion that an older cluster lacks, and the version that it needs.</summary>
    public (string Name, byte Version)? GatedCriterion =>
        _holdsGroup ? ("holdsGroup", VersionGates.SafeDefaultsVersion)
        : _hasUnreadMessages ? ("unreadMessages", VersionGates.SafeDefaultsVersion)
        : Tree is not null ? ("tree", VersionGates.TreesVersion)
        : null;

    /// <summary>Like <see cref="GatedCriterion"/>, for a filter that is stored in the log.</summary>
    public (string Name, byte Version)? GatedBulkCriterion =>
        _schedule.Length > 0 ? ("schedule", VersionGates.SafeDefaultsVersion)
        : _failedAfterMs is not null ? ("failedAfter", VersionGates.SafeDefaultsVersion)
        : _failedBeforeMs is not null ? ("failedBefore", VersionGates.SafeDefaultsVersion)
        : GatedCriterion;

    public static bool IsRepeatable(string name) => name is "state" or "tag" or "id";

    /// <summary>
    /// Adds one criterion; <c>state</c>, <c>tag</c> and <c>id</c> may be repeated. Returns an error message or null.
    /// </summary>
    public string? Add(string name, ReadOnlySpan<byte> text)
    {
        switch (name)
        {
            case "queue":
                Queue = text.ToArray();
                return QueueName.IsValid(text) ? null : $"{LeaseRequest.NameRule}.";
            case "state":
                int state = States.Find(text);
                _states |= 1 << state;
                return state >= 0 ? null : $"Must be one of {States}.";
            case "tag":
                _tags.Add(text.ToArray());
                return FieldReading.CheckLength(text, limits.TagBytes)
                    ?? (_tags.Count > limits.Tags ? $"Must have at most {limits.Tags} tags." : null);
            case "type":
                return Keep(text, ContentField.Type.MaxBytes, out _type);
            case "group":
                return Keep(text, limits.KeyBytes, out _group);
            case "uniqueKey":
                return Keep(text, limits.KeyBytes, out _uniqueKey);
            case "worker":
                return Keep(text, JobLimits.MaxWorkerBytes, out _worker);
            case "payloadContains":
                return Keep(text, JobFilter.MaxTextBytes, out _payloadText);
            case "errorContains":
                return Keep(text, JobFilter.MaxTextBytes, out _errorText);
            case "id":
                bool isId = JobId.TryParse(text, out JobId id);
                _ids.Add(id);
                return !isId ? "Is not a job id."
                    : _ids.Count > JobFilter.MaxIds ? $"Must have at most {JobFilter.MaxIds} ids."
                    : null;
            case "schedule":
                _schedule = text.ToArray();
                return QueueName.IsValid(text) ? null : $"A schedule name must have {LeaseRequest.NameCharacters}.";
            case "parent":
                _parent = JobId.TryParse(text, out JobId parent) ? parent : null;
                return _parent is null ? "Is not a job id." : null;
            case "tree":
                Tree = JobId.TryParse(text, out JobId root) ? root : null;
                return Tree is null ? "Is not a job id." : null;
            case "createdAfter":
                return FieldReading.CheckTime(text, out _createdAfterMs);
            case "createdBefore":
                return FieldReading.CheckTime(text, out _createdBeforeMs);
            case "failedAfter":
                return FieldReading.CheckTime(text, out _failedAfterMs);
            case "failedBefore":
                return FieldReading.CheckTime(text, out _failedBeforeMs);
            case "retrying":
                Retrying = text.SequenceEqual("true"u8);
                return Retrying.Value || text.SequenceEqual("false"u8) ? null : "Must be true or false.";
            case "holdsGroup":
                return KeepTrue(text, out _holdsGroup);
            case "unreadMessages":
                return KeepTrue(text, out _hasUnreadMessages);
            default:
                throw new ArgumentOutOfRangeException(nameof(name), name, "Unknown criterion.");
        }
    }

    /// <summary>
    /// Builds the filter from the criteria added so far. Its tags are stored in <see cref="RequestScratch.Content"/>, so it is
    /// valid only until that buffer is reused.
    /// </summary>
    public JobFilter ToFilter() =>
        new()
        {
            Queue = Queue,
            States = _states,
            Type = _type,
            Tags = EncodedTags(),
            UniqueKey = _uniqueKey,
            Worker = _worker,
            CreatedAfterMs = _createdAfterMs,
            CreatedBeforeMs = _createdBeforeMs,
            Retrying = Retrying,
            Group = _group,
            PayloadContains = _payloadText,
            ErrorContains = _errorText,
            Ids = JobFilter.EncodeIds(_ids),
            Parent = _parent,
            HoldsGroup = _holdsGroup,
            HasUnreadMessages = _hasUnreadMessages,
            Schedule = _schedule,
            FailedAfterMs = _failedAfterMs,
            FailedBeforeMs = _failedBeforeMs,
        };

    /// <summary>
    /// Returns the action that a request for <paramref name="action"/> performs, and narrows the filter to that action's
    /// default. This is decided before the command is logged, so that earlier logs replay as they did.
    /// </summary>
    /// <param name="contradiction">An error message if the action can never select a job of this filter.</param>
    public BulkAction Resolve(BulkAction action, out string? contradiction)
    {
        if (action == BulkAction.Retry && Retrying == true)
            action = BulkAction.RetryNow;
        contradiction = BulkScopes.FindContradiction(action, ToFilter());
        // Someone has decided that a cancelled job must not run, so a retry must ask for it by its state or its id.
        if (action == BulkAction.Retry && _states == 0 && _ids.Count == 0)
            _states = 1 << (int)JobState.Dead;
        return action;
    }

    /// <summary>Encodes the filter for <see cref="JobFilter.TryRead"/>.</summary>
    public byte[] Encode()
    {
        using var encoded = new PooledBuffer();
        ToFilter().Write(new MessagePackWriter(encoded));
        return encoded.WrittenSpan.ToArray();
    }

    private static string? Keep(ReadOnlySpan<byte> text, int maxBytes, out byte[] kept)
    {
        kept = text.ToArray();
        return FieldReading.CheckLength(text, maxBytes);
    }

    private static string? KeepTrue(ReadOnlySpan<byte> text, out bool kept)
    {
        kept = text.SequenceEqual("true"u8);
        return kept ? null : "Must be true. To match every job, omit the criterion.";
    }

    private ReadOnlySpan<byte> EncodedTags()
    {
        if (_tags.Count == 0)
            return default;
        scratch.Content.Clear();
        var writer = new MessagePackWriter(scratch.Content);
        writer.WriteArrayHeader(_tags.Count);
        foreach (byte[] tag in _tags)
            writer.WriteString(tag.AsSpan());
        return scratch.Content.WrittenSpan;
    }
}
