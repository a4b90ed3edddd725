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
    private readonly IRunOwner _owner;
    private readonly RunScope _handlerScope;
    private ResumeDocument? _leased;
    private ResumeDocument? _document;
    private volatile JobOutcome? _outcome;
    private long _clock;

    // The sequence number of the state that must be durable before a step's body runs.
    private long _branchSequence;

    public ResumableRun(RunningJob running, IRunOwner owner)
    {
        (_running, _owner, HandlerToken) = (running, owner, owner.HandlerToken);
        _handlerScope = new RunScope(this, parent: null, key: null) { Token = HandlerToken };
        Holds = new StepHolds(this, running.Stopping);
        Log = new StepLog(running);
        (Names, Failures, Waits, Timeouts, Events) = (new(this), new(this), new(this), new(this), new(this));
        Unreached = new UnreachedWaits(this);
    }

    /// <summary>
    /// The outcome that a step, cursor or wait has decided, or null. It replaces the handler's own, so that catching the
    /// exception cannot make an unfinished job succeed.
    /// </summary>
    public JobOutcome? Outcome => _outcome;

    /// <summary>Guards the run and all its parts.</summary>
    public Lock Lock { get; } = new();

    public UsedNames Names { get; }

    public StepFailures Failures { get; }

    public StepHolds Holds { get; }

    public StepLog Log { get; }

    public RunWaits Waits { get; }

    public UnreachedWaits Unreached { get; }

    public RunTimeouts Timeouts { get; }

    public RunEvents Events { get; }

    public CancellationToken HandlerToken { get; }

    public JobInfo Job => _running.Job;

    public long ClusterTimeMs => _owner.ClusterTimeMs;

    public bool HasCluster => _owner.HasCluster;

    public int FollowUpCount => _running.FollowUpCount;

    public RaftQueueClient Client => _owner.Client;

    public IRunOwner Owner => _owner;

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
                return ReadableDocument ?? throw RejectLostWait();
        }
    }

    /// <summary>Whether this run has recorded a step's result or moved a cursor.</summary>
    public bool HasFinishedWork => Document.HasProgressedSince(_leased!);

    public bool HasProgressed => Failures.HasRecorded || HasFinishedWork;

    private ResumeDocument? ReadableDocument => _document ??= ReadLeased();

    /// <summary>Returns the next logical time, which orders the calls of the run. Requires the lock.</summary>
    public long Tick() => ++_clock;

    /// <summary>Registers the call of a step, cursor or wait, and returns the caller's scope. Requires the lock.</summary>
    public RunScope Enter(string key)
    {
        RunScope scope = Scope;
        if (_outcome is not null || IsCallerClosed)
            ThrowIfDecided();
        if (Keys.KindOf(key) != "receive")
            Timeouts.Keep(key);
        if (Keys.KindOf(key) != "cursor")
            RequireNoTransaction(key);
        if (scope.IsListingChildren)
            throw Reject(
                $"The function of {scope} uses {Keys.Describe(key)}, but later runs skip it. Move that before the wait."
            );
        Names.Use(scope, key);
        if (Keys.KindOf(key) != "step")
            Holds.OnOtherCall(scope);
        return scope;
    }

    public JobCursor<T> Cursor<T>(string name, T initial)
    {
        var loop = new CursorLoop(this, name);
        JsonTypeInfo<T> type = TypeInfoOf<T>(given: null, loop.Subject);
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
            Timeouts.OnRestarted();
        }
    }

    /// <summary>Returns the document in which a step or a cursor contains the keys of code that has succeeded.</summary>
    public ResumeDocument Finish(ResumeDocument document, string key, string[] keys) =>
        Names.Contain(document, key, keys).WithoutHistoryOf(keys);

    /// <summary>Replaces the document, and returns its sequence number. Requires the lock.</summary>
    public long Change(ResumeDocument document)
    {
        _document = document;
        return _running.GetOrCreateState().Set(document.ToJson, HasProgressed, document);
    }

    /// <summary>Makes a change that determines the handler's branch, and is stored before any step of that branch runs.</summary>
    public void RecordBranch(ResumeDocument document, string subject) => _branchSequence = Change(WithinLimit(document, subject));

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

    public T Deserialize<T>(JsonText json, JsonTypeInfo<T> type, string subject)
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

    public JsonTypeInfo<T> TypeInfoOf<T>(JsonTypeInfo<T>? given, string subject)
    {
        try
        {
            JsonTypeInfo<T> type = ValueSerializer.WithChecks(given ?? (JsonTypeInfo<T>)Client.GetPayloadInfo(typeof(T)));
            // A step that returns an outcome gets a more specific error.
            if (typeof(T) != typeof(JobOutcome))
                TypeCheck.RequireReadable(type);
            return type;
        }
        catch (Exception exception) when (exception is NotSupportedException or InvalidOperationException)
        {
            throw Reject($"{subject} cannot be serialized. Use plain data, such as an id. {exception.Message}", exception);
        }
    }

    private Exception RejectLostWait() =>
        Reject("The job no longer has the dependencies of a stored wait. Clear its resume state to run it from the beginning.");

    private ResumeDocument? ReadLeased()
    {
        _leased = ResumeDocument.Of(Job);
        if (_leased is not null && Job.Lease is { AcceptsPatches: true })
            _running.GetOrCreateState().BeginWith(_leased);
        return _leased;
    }
}
