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

    /// <summary>Lets the first write be a patch of the leased state.</summary>
    public void BeginWith(ResumeDocument leased)
    {
        lock (_lock)
        {
            if (_confirmed == 0)
                _confirmedDocument = leased;
        }
    }

    /// <summary>Returns the write of the newest state, or null if nothing is pending.</summary>
    public StateWrite? Next(bool mayPatch = false)
    {
        // Serializing under the lock ensures that a higher number never has an older state.
        lock (_lock)
            return IsPending ? WriteOf(_sequence, _document, _serialize!, mayPatch) : null;
    }

    /// <summary>Returns the write of a state that only the run's outcome stores. It follows all other writes.</summary>
    public StateWrite Last(ResumeDocument document, bool mayPatch)
    {
        lock (_lock)
            return WriteOf(_sequence + 1, document, document.ToJson, mayPatch);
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

    private StateWrite WriteOf(long sequence, ResumeDocument? document, Func<JsonText> serialize, bool mayPatch)
    {
        var write = new StateWrite(sequence, IsPending && _hasProgressed ? true : null, document);
        return mayPatch && document is not null && _confirmedDocument is not null
            ? write with
            {
                Patch = document.ToPatch(_confirmedDocument),
                Base = _confirmed > 0 ? _confirmed : null,
            }
            : write with
            {
                State = serialize(),
            };
    }
}
