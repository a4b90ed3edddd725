namespace RaftQueue.Client.Models;

/// <summary>A job in a <see cref="Flow"/>.</summary>
/// <param name="Id">The job's id.</param>
/// <param name="Queue">The job's queue.</param>
/// <param name="State">The job's state.</param>
public sealed record FlowJob(string Id, string Queue, JobState State)
{
    /// <summary>The job's type, or null if it has none.</summary>
    public string? Type { get; init; }

    /// <summary>Why a dead or cancelled job ended. It is <c>dependency</c> if the job did not fail itself.</summary>
    public string? Reason { get; init; }

    /// <summary>The id of the job that enqueued this one as a follow-up, if that job is in the flow.</summary>
    public string? Parent { get; init; }

    /// <summary>The id of the job that this one became when it was moved to another queue, if that job is in the flow.</summary>
    public string? Copy { get; init; }

    /// <summary>Whether the job is scheduled because it waits for a message.</summary>
    public bool AwaitsMessage { get; init; }

    /// <summary>The ids of the job's dependencies that are in the flow.</summary>
    public IReadOnlyList<string> DependsOn
    {
        get => field ?? [];
        init;
    }
}
