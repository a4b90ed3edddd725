namespace RaftQueue.Checkers;

/// <summary>The outcome of a call from the client's point of view.</summary>
public enum OperationEnd
{
    /// <summary>
    /// There was no response, or the response said that the outcome is unknown. The call may take effect at any time, or never.
    /// </summary>
    Info,

    /// <summary>The call was committed and applied, although its result, <c>Operation.Code</c>, may be a rejection.</summary>
    Applied,

    /// <summary>The call definitely had no effect and never will.</summary>
    NotApplied,
}
