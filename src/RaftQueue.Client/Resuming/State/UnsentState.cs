namespace RaftQueue.Client;

/// <summary>A run's newest resume state, until the cluster has confirmed it. Thread-safe.</summary>
internal sealed class UnsentState
{
    private readonly Lock _lock = new();
    private Func<JsonText>? _serialize;
    private ResumeDocument? _document;
    private ResumeDocument? _confirmedDocument;
    private long _sequence;
    private long _confirmed;
    private volatile bool _hasProgressed;
    private volatile RaftQueueException? _rejection;

    /// <summary>
    /// The error with which the cluster rejected a state, for example as too large. No state is sent afterwards, because it
    /// would also make the cluster reject the extensions and the outcome that carry it.
    /// </summary>
    public RaftQueueException? Rejection => _rejection;

    /// <summary>Whether the newest state contains work that the state in the lease did not.</summary>
    public bool HasProgressed => _hasProgressed && _rejection is null;

    public long Sequence => Volatile.Read(ref _sequence);

    /// <summary>Takes no lock, because the keeper must not wait while a large state is serialized.</summary>
    public bool IsPending => !IsConfirmed(Sequence) && _rejection is null;

    public bool IsConfirmed(long sequence) => Volatile.Read(ref _confirmed) >= sequence;

    /// <summary>Records a change. The state is serialized only when it is sent, which is less often than it may change.</summary>
    /// <param name="document">The same state as a document, if it is one, which allows sending only its changes.</param>
    /// <returns>The sequence number of the change.</returns>
    public long Set(Func<JsonText> serialize, bool hasProgressed = false, ResumeDocument? document = null)
    {
        lock (_lock)
        {
            (_serialize, _hasProgressed, _document) = (serialize, hasProgressed, document);
            return ++_sequence;
        }
    }

    /// <summary>Returns the state to send with its sequence number, or null if there is none.</summary>
    public (JsonText State, long Sequence, bool? Progressed)? Next()
    {
        // Serializing under the lock ensures that a higher number never has an older state.
        lock (_lock)
            return IsPending ? (_serialize!(), _sequence, _hasProgressed ? true : null) : null;
    }

    /// <summary>Returns an extension with the state or its changes, and the document. Null if nothing is pending.</summary>
    public (Extend Extend, ResumeDocument? Document)? NextWrite(Extend plain, bool mayPatch)
    {
        lock (_lock)
        {
            if (!IsPending)
                return null;
            Extend write = plain with { ResumeSequence = _sequence, Progressed = _hasProgressed ? true : null };
            return mayPatch && _document is not null && _confirmedDocument is not null
                ? (write with { ResumePatch = _document.ToPatch(_confirmedDocument), ResumeBase = _confirmed }, _document)
                : (write with { ResumeState = _serialize!() }, _document);
        }
    }

    public void Confirm(long sequence, ResumeDocument? document)
    {
        lock (_lock)
        {
            if (sequence > _confirmed)
                (_confirmed, _confirmedDocument) = (sequence, document);
        }
    }

    /// <summary>Keeps the first reason. A write and the outcome may both have sent the state.</summary>
    public void Reject(RaftQueueException reason)
    {
        string message = $"The job's resume state was rejected: {reason.Message}";
        lock (_lock)
            _rejection ??= new RaftQueueException(reason.Code, message, reason) { Status = reason.Status };
    }
}
