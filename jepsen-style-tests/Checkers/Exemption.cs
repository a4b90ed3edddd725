namespace RaftQueue.Checkers;

/// <summary>
/// A case in which a check accepts less than its property promises, or the harness acts as an operator. Each has a row in
/// jepsen-style-tests/EXEMPTIONS.md, with the sentence of the guarantees in docs/reference that allows it.
/// </summary>
public enum Exemption
{
    // Accepted work that does not end without an operator.
    PausedQueue,
    LimitOfZero,
    AwaitedEvent,
    RetriedWithoutDependency,
    HeldGroup,
    GroupCycle,
    LoweredGroupConcurrency,

    // Weaker promises about jobs.
    UndeliveredLease,
    FinishingKeyNotStored,
    KeyEvicted,
    FinishingOverloaded,
    RetriedDependency,
    UniqueKeyOfDependent,
    DeletedEvent,

    // Progress or recovery that is not required.
    NoCapacityForNewWork,
    StateInDoubt,
    NoIntactMajority,
    LogCorruptedTwice,
}
