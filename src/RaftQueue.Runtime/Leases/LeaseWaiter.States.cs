using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The progress of a lease request's command. Every other state can change to <see cref="Completed"/>.</summary>
internal enum WaiterState
{
    /// <summary>No command is in flight. Changes to <see cref="Proposed"/> when the request may get a job.</summary>
    Idle,

    /// <summary>
    /// The command is in flight. Changes to <see cref="Idle"/> when it is applied, or to <see cref="Cancelled"/>.
    /// </summary>
    Proposed,

    /// <summary>
    /// The command is in flight, but the client has left. When the command is applied, the request changes to
    /// <see cref="Idle"/> and completes immediately.
    /// </summary>
    Cancelled,

    /// <summary>The request has left the wait lists. This state is final.</summary>
    Completed,
}

/// <summary>The progress of a lease request's wait. A command can be in flight in every phase.</summary>
internal enum WaitPhase
{
    /// <summary>
    /// The request waits for jobs. Changes to <see cref="Yielding"/> only on arrival, and to <see cref="Expired"/> at a deadline.
    /// </summary>
    Open,

    /// <summary>
    /// Other requests are first offered the permits that this request's outcomes free. Changes to <see cref="Open"/> when the
    /// outcomes are applied, or to <see cref="Expired"/> at a deadline.
    /// </summary>
    Yielding,

    /// <summary>
    /// A deadline has passed. Changes to <see cref="Deferred"/> if a command or permits are in flight, and otherwise to
    /// <see cref="Confirming"/>.
    /// </summary>
    Expired,

    /// <summary>
    /// The empty response is postponed for a command or permits in flight. Returns to <see cref="Expired"/> if they bring no
    /// jobs, or at another deadline.
    /// </summary>
    Deferred,

    /// <summary>
    /// The leader is confirming its leadership, which it must do before it reports that there are no jobs. Returns to
    /// <see cref="Expired"/> when the confirmation succeeds or fails.
    /// </summary>
    Confirming,
}

internal sealed partial class LeaseWaiter
{
    public WaiterState State { get; private set; }

    public WaitPhase Phase { get; private set; }

    /// <summary>
    /// Whether the request is in <see cref="PermitWaiters"/>. This is not a state, because a retry or the request of a revoked
    /// token is proposed even while it awaits permits.
    /// </summary>
    public bool AwaitsPermits { get; set; }

    /// <summary>Whether the lease command has been proposed but not yet applied.</summary>
    public bool InFlight => State is WaiterState.Proposed or WaiterState.Cancelled;

    public bool IsCompleted => State == WaiterState.Completed;

    public bool IsYielding => Phase == WaitPhase.Yielding;

    /// <summary>Whether a deadline has passed. A proposal on a guess could then postpone the response forever.</summary>
    public bool HasExpired => Phase is WaitPhase.Expired or WaitPhase.Deferred or WaitPhase.Confirming;

    public void MoveTo(WaiterState next)
    {
        bool isAllowed = State switch
        {
            WaiterState.Idle => next is WaiterState.Proposed or WaiterState.Completed,
            WaiterState.Proposed => next is WaiterState.Idle or WaiterState.Cancelled or WaiterState.Completed,
            WaiterState.Cancelled => next is WaiterState.Idle or WaiterState.Completed,
            _ => false,
        };
        if (!isAllowed)
            Invariant.Broken($"a lease request cannot change from {State} to {next}");
        State = next;
    }

    public void MoveTo(WaitPhase next)
    {
        bool isAllowed = Phase switch
        {
            WaitPhase.Open => next is WaitPhase.Yielding or WaitPhase.Expired,
            WaitPhase.Yielding => next is WaitPhase.Open or WaitPhase.Expired,
            WaitPhase.Expired => next is WaitPhase.Expired or WaitPhase.Deferred or WaitPhase.Confirming,
            WaitPhase.Deferred or WaitPhase.Confirming => next is WaitPhase.Expired,
            _ => false,
        };
        if (!isAllowed)
            Invariant.Broken($"the wait of a lease request cannot change from {Phase} to {next}");
        Phase = next;
    }
}
