using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// The steps, cursors and waits of one run of a job. It exists only if the handler uses one, or did so in an earlier run. A
/// pattern that could have other effects after resuming is rejected, which fails the job permanently. Thread-safe.
/// </summary>
internal sealed partial class ResumableRun
{
    /// <summary>May belong to another run, because a step may start another job's handler, as it does in tests.</summary>
    private static readonly AsyncLocal<RunScope?> CurrentScope = new();

    private readonly RunningJob _running;
    private readonly JobRun _owner;
    private readonly RunScope _handlerScope;
    private ResumeDocument? _leased;
    private ResumeDocument? _document;
    private volatile JobOutcome? _outcome;
    private bool _hasReturned;
    private long _clock;

    // The sequence number of the state that must be durable before a step's body runs.
    private long _branchSequence;

    public ResumableRun(RunningJob running, JobRun owner)
    {
        (_running, _owner, HandlerToken) = (running, owner, owner.HandlerToken);
        _handlerScope = new RunScope(this, parent: null, key: null);
        (Names, Failures, Waits, Events) = (new(this), new(this), new(this), new(this));
    }

    /// <summary>
    /// The outcome that a step, cursor or wait has decided, or null. It replaces the handler's own, so that catching the
    /// exception cannot make an unfinished job succeed.
    /// </summary>
    public JobOutcome? Outcome => _outcome;

    /// <summary>Guards the run and all its parts.</summary>
    public Lock Lock { get; } = new();

    public UsedNames Names { get; }

    public CaughtFailures Failures { get; }

    public RunWaits Waits { get; }

    public RunEvents Events { get; }

    public CancellationToken HandlerToken { get; }

    public Job Job => _running.Job;

    public int FollowUpCount => _running.FollowUpCount;

    public RaftQueueClient Client => _owner.Client;

    /// <summary>The caller's scope. A change lasts until the asynchronous method that makes it returns.</summary>
    public RunScope Scope
    {
        get => CurrentScope.Value is { } scope && scope.Run == this ? scope : _handlerScope;
        set => CurrentScope.Value = value;
    }

    public ResumeDocument Document
    {
        get
        {
            lock (Lock)
                return _document ??= _leased = Load();
        }
    }

    /// <summary>Returns the next logical time, which orders the calls of the run. Requires the lock.</summary>
    public long Tick() => ++_clock;

    /// <summary>Registers the call of a step, cursor or wait, and returns the caller's scope. Requires the lock.</summary>
    public RunScope Enter(string key)
    {
        RunScope scope = Scope;
        if (scope.IsInterrupted || _hasReturned)
            ThrowIfDecided();
        if (scope.IsListingChildren)
            throw Reject(
                $"The function of {scope} uses {Keys.Describe(key)}, but later runs skip it. Move that before the wait."
            );
        Names.Use(scope, key);
        Failures.Commit();
        return scope;
    }

    public JobCursor<T> Cursor<T>(string name, T initial, JsonTypeInfo<T>? type)
    {
        var loop = new CursorLoop(this, name);
        type ??= TypeInfoOf<T>(loop.Subject);
        T value = Document.Cursors.TryGet(name, out JsonText stored) ? Deserialize(stored, type, loop.Subject) : initial;
        return new JobCursor<T>(this, loop, value, Serialize(initial, type, loop.Subject), type);
    }

    /// <summary>Counts a follow-up job, and rejects it in code that a later run would skip.</summary>
    public void OnFollowUp()
    {
        lock (Lock)
        {
            if (Scope is { Key: { } key } scope)
            {
                string where = scope.IsListingChildren ? $"The function of {scope}" : $"Step \"{Keys.NameOf(key)}\"";
                throw Reject($"{where} adds a follow-up job, which would be lost when the job resumes. Add it afterwards.");
            }

            _handlerScope.FollowUps++;
        }
    }

    /// <summary>Allows all names to be used again, because the handler is called another time.</summary>
    public void ForgetNames()
    {
        lock (Lock)
        {
            Names.FreeAll();
            Failures.RewindAll();
        }
    }

    /// <summary>Returns the document in which a step or a cursor contains the keys of code that has succeeded.</summary>
    public ResumeDocument Finish(ResumeDocument document, string key, string[] keys) =>
        Failures.Drop(Names.Contain(document, key, keys), keys);

    /// <summary>Replaces the document, and returns its sequence number. Requires the lock.</summary>
    public long Change(ResumeDocument document)
    {
        _document = document;
        return _running.GetOrCreateState().Set(document.ToJson, document.HasProgressedSince(_leased!));
    }

    /// <summary>Makes a change that determines the handler's branch, and is stored before any step of that branch runs.</summary>
    public void RecordBranch(ResumeDocument document, string subject) => _branchSequence = Change(WithinLimit(document, subject));

    /// <summary>
    /// Returns the state for the release that begins a wait. No other request may carry it, because the next run would take the
    /// wait for finished.
    /// </summary>
    public JsonText StateWith(JobWait wait) => Waits.DocumentWith(wait.Name, wait.Stored).ToJson();

    public ResumeDocument WithinLimit(ResumeDocument document, string subject) =>
        document.CountBytes() is > ResumeDocument.MaxBytes and int bytes
            ? throw Reject(
                $"{subject} would increase the job's resume state to {bytes} bytes, but the limit is {ResumeDocument.MaxBytes}. "
                    + "Store large data elsewhere and keep a reference to it, and use a cursor instead of a step for each item."
            )
            : document;

    public string QueueOf(NewJob job) => job.Queue ?? job.DeclaredQueue ?? Job.Queue;

    public JsonText Serialize<T>(T value, JsonTypeInfo<T> type, string subject)
    {
        try
        {
            return JsonText.From(value, type);
        }
        catch (Exception exception)
        {
            throw Reject($"{subject} cannot be serialized. Use plain data, such as an id. {exception.Message}", exception);
        }
    }

    private T Deserialize<T>(JsonText json, JsonTypeInfo<T> type, string subject)
    {
        try
        {
            return json.To(type)!;
        }
        catch (Exception exception)
        {
            throw Reject(
                $"{subject} cannot be read as {typeof(T)}. If its type has changed, rename it. {exception.Message}",
                exception
            );
        }
    }

    private JsonTypeInfo<T> TypeInfoOf<T>(string subject)
    {
        try
        {
            return (JsonTypeInfo<T>)Client.GetPayloadInfo(typeof(T));
        }
        catch (Exception exception) when (exception is NotSupportedException or InvalidOperationException)
        {
            throw Reject($"{subject} cannot be serialized. {exception.Message}", exception);
        }
    }

    private ResumeDocument Load() =>
        ResumeDocument.Of(Job)
        ?? throw Reject(
            "The job's resume state was not written by steps, cursors or waits. Clear it to run the job from the beginning."
        );
}
