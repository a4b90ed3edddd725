namespace RaftQueue.Pages;

/// <summary>The lifecycle state of a <see cref="FrozenPages"/> snapshot.</summary>
internal enum FrozenState
{
    Open,
    Committed,
    Aborted,
}
