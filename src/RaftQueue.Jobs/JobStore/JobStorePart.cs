using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>The base class of the components of a <see cref="JobStore"/>, which all operate on the same state.</summary>
internal abstract class JobStorePart(ShardState state)
{
    protected readonly ShardState _state = state;
    protected readonly PageStore _pages = state.Pages;
    protected readonly EntryContext _entry = state.Entry;
    protected readonly JobTable _jobs = state.Jobs;
    protected readonly QueueTable _queues = state.Queues;
    protected readonly Timers _timers = state.Timers;
    protected readonly UniqueKeys _keys = state.Keys;
    protected readonly IdempotencyKeys _idempotency = state.Idempotency;
    protected readonly Operations _operations = state.Operations;
    protected readonly Schedules _schedules = state.Schedules;
}
