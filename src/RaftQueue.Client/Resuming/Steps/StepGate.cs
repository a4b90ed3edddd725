using System.Runtime.CompilerServices;

namespace RaftQueue.Client;

/// <summary>
/// Lets the steps of one scope continue one at a time, and only when the scope's code has yielded, so that a race keeps its
/// winner. Thread-safe.
/// </summary>
/// <remarks>
/// For example, a handler awaits <c>Task.WhenAny</c> of the steps "north" and "south", and then calls the step "order":
/// <list type="number">
/// <item>In the first run, "south" finishes first. That order is stored as each step's <i>rank</i>: "south" 1, "north" 2.</item>
/// <item>
/// A later run calls "north", whose stored result would win if it were returned at once. Instead, the step requests a
/// <i>turn</i>: the right to continue alone. The calling thread takes a <i>claim</i>, and no turn starts while a claim exists.
/// </item>
/// <item>The handler calls "south", which does the same, and yields at its <c>await</c>. That releases both claims.</item>
/// <item>
/// "south" has the lowest rank, so its turn starts, takes a claim, and delivers the result. Continuations run inline, so the turn
/// includes the handler's <i>reaction</i>: the code up to its next yield, which sees the winner and calls "order".
/// </item>
/// <item>"north" then gets its turn. If "order" has no stored result, its body starts after that.</item>
/// </list>
/// <para>
/// If the handler awaited a timer between the two calls, the gate would open before "south" is called. In that case,
/// <see cref="StepHolds"/> puts a <i>hold</i> on "north", which delays its turn until that call. A timer before the race would
/// let both outcomes arrive before the handler looks, so the hold also lasts until the call of "order".
/// </para>
/// <para>
/// A caller's claim lasts until its thread leaves the handler's execution context. A synchronization context would not see code
/// after <c>ConfigureAwait(false)</c>, and would change how handlers without steps run.
/// </para>
/// </remarks>
internal sealed class StepGate(Lock runLock)
{
    private const int AfterReplays = int.MaxValue;

    // A handler that blocks on a step never yields, which only polling can detect.
    private const int PollIntervalMs = 10;
    private const int MaxBlockedPolls = 4;
    private const int MaxPolls = 500;

    // A reaction that blocks before its first call usually waits for a lock, and may still act on the winner of a race. If the
    // loser were delivered first, that call could not hold it.
    private const int MaxBlockedReactionPolls = 100;

    private static readonly object Marker = new();
    private static readonly AsyncLocal<object?> InHandler = new(OnContextChanged);

    [ThreadStatic]
    private static Stack<Claim>? _claimsUntilYield;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<(int Rank, long Sequence), (Turn Turn, Action Continuation)> _turns = [];
    private readonly HashSet<Claim> _claims = [];
    private long _sequence;
    private bool _isPolling;

    // After one long wait, the handler counts as one that blocks on steps, or each of its branches would take that time.
    private bool _hasReactionBlocked;

    public bool HasReplays
    {
        get
        {
            lock (_lock)
                return FindNext() is { Rank: not AfterReplays };
        }
    }

    /// <summary>Whether the current call is neither in the turn of another call nor a reaction to a delivery.</summary>
    public bool IsCallDetached
    {
        get
        {
            lock (_lock)
                return !_claims.Where(claim => claim.IsOnCurrentThread).Skip(1).Any();
        }
    }

    /// <summary>Marks the rest of the calling asynchronous method as a handler's code.</summary>
    public static void EnterHandler() => InHandler.Value = Marker;

    /// <summary>Starts a step or a wait, and keeps the gate closed until the caller has yielded.</summary>
    public Task<T> CallAsync<T>(Func<Task<T>> start)
    {
        var claim = new Claim(this) { IsInCall = true };
        lock (_lock)
            _claims.Add(claim);
        try
        {
            return start();
        }
        finally
        {
            lock (_lock)
                claim.IsInCall = false;
            if (InHandler.Value is null)
                Release(claim);
            else
                (_claimsUntilYield ??= []).Push(claim);
        }
    }

    /// <summary>Returns a turn that delivers no outcome, and may therefore pass a held replay.</summary>
    public Turn NextTurn(CancellationToken heldUntil = default) => new(this, AfterReplays, isDelivery: false, heldUntil);

    /// <param name="rank">The stored rank of a replayed step. Other turns follow in the order of their requests.</param>
    /// <param name="heldUntil">Delays this delivery and all later ones until it is signaled.</param>
    public Turn NextDelivery(int rank = AfterReplays, CancellationToken heldUntil = default) =>
        new(this, rank, isDelivery: true, heldUntil);

    private static void OnContextChanged(AsyncLocalValueChangedArgs<object?> change)
    {
        while (change.CurrentValue is null && _claimsUntilYield is { } claims && claims.TryPop(out Claim? claim))
            claim.Gate.Release(claim);
    }

    private void Release(Claim claim)
    {
        lock (_lock)
        {
            if (_claims.Remove(claim))
                Schedule();
        }
    }

    private (int Rank, long Sequence)? FindNext()
    {
        bool isDeliveryHeld = false;
        foreach (((int, long) key, (Turn turn, _)) in _turns)
        {
            if (turn.IsHeld)
                isDeliveryHeld |= turn.IsDelivery;
            else if (!isDeliveryHeld || !turn.IsDelivery)
                return key;
        }

        return null;
    }

    private void Wake()
    {
        lock (_lock)
            Schedule();
    }

    private void Schedule()
    {
        if (FindNext() is null)
            return;
        if (_claims.Count == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static gate => gate.RunTurn(), this, preferLocal: false);
        }
        else if (!_isPolling)
        {
            _isPolling = true;
            Task.Delay(PollIntervalMs).ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(Poll);
        }
    }

    private void RunTurn()
    {
        var claim = new Claim(this);
        Action? continuation = null;
        lock (_lock)
        {
            if (_claims.Count == 0 && FindNext() is { } next)
            {
                (Turn turn, continuation) = _turns[next];
                claim.IsDelivery = turn.IsDelivery;
                _turns.Remove(next);
                _claims.Add(claim);
            }

            Schedule();
        }

        continuation?.Invoke();
        Release(claim);
    }

    private void Poll()
    {
        // With the run's lock, a thread that merely waits for that lock cannot appear blocked in several polls.
        lock (runLock)
        {
            lock (_lock)
            {
                _isPolling = false;
                bool mayActOnWinner = !_hasReactionBlocked && _claims.Count == 1 && _claims.Single().IsDelivery;
                int maxBlockedPolls = mayActOnWinner ? MaxBlockedReactionPolls : MaxBlockedPolls;
                if (_claims.Count(claim => claim.PollIsStuck(maxBlockedPolls)) == _claims.Count)
                {
                    _hasReactionBlocked |= mayActOnWinner;
                    _claims.Clear();
                }

                Schedule();
            }
        }
    }

    /// <summary>Unlike a task, it cannot complete before it is awaited, so the continuation runs in its turn.</summary>
    public readonly struct Turn(StepGate gate, int rank, bool isDelivery, CancellationToken heldUntil) : INotifyCompletion
    {
        public bool IsDelivery => isDelivery;

        public bool IsHeld => heldUntil is { CanBeCanceled: true, IsCancellationRequested: false };

        public bool IsCompleted => false;

        public Turn GetAwaiter() => this;

        public void GetResult() { }

        public void OnCompleted(Action continuation)
        {
            lock (gate._lock)
            {
                gate._turns.Add((rank, gate._sequence++), (this, continuation));
                gate.Schedule();
            }

            heldUntil.UnsafeRegister(static state => ((StepGate)state!).Wake(), gate);
        }
    }

    /// <summary>Keeps the gate closed while one thread runs the scope's code.</summary>
    private sealed class Claim(StepGate gate)
    {
        private readonly Thread _thread = Thread.CurrentThread;
        private int _polls;
        private int _blockedPolls;

        public StepGate Gate => gate;

        public bool IsOnCurrentThread => _thread == Thread.CurrentThread;

        /// <summary>Whether the thread may be in a step's body, where blocking is ordinary work.</summary>
        public bool IsInCall { get; set; }

        /// <summary>Whether the thread delivers an outcome, and runs the handler's reaction to it.</summary>
        public bool IsDelivery { get; set; }

        public bool PollIsStuck(int maxBlockedPolls)
        {
            _blockedPolls = !IsInCall && _thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin) ? _blockedPolls + 1 : 0;
            return ++_polls >= MaxPolls || _blockedPolls >= maxBlockedPolls;
        }
    }
}
