namespace RaftQueue.Client;

/// <summary>What a batch handler receives for one job.</summary>
internal interface IBatchItem
{
    /// <summary>The outcome that the handler has set, or null. Setting null undoes the outcome of a discarded call.</summary>
    JobOutcome? Outcome { get; set; }
}
