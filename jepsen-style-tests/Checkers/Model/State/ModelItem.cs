using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The arguments for one lease in an ack, nack, extend, release or reschedule. Each kind of call uses only some of the fields.
/// </summary>
public sealed record ModelItem(LeaseToken Token)
{
    /// <summary>The result of an ack, the error of a nack, the progress of an extend or the reason of a release.</summary>
    public string? Text { get; init; }

    /// <summary>For extends: the position of the progress among the reports of its lease, or null if it always applies.</summary>
    public long? ProgressSequence { get; init; }

    /// <summary>For all calls but releases: the lines to add to the job's log.</summary>
    public IReadOnlyList<ModelLog.Line> Logs { get; init; } = [];

    public long? DelayMs { get; init; }

    /// <summary>For reschedules: the new due time in Unix ms.</summary>
    public long? RunAtMs { get; init; }

    /// <summary>For extends: the new lease duration.</summary>
    public long LeaseMs { get; init; }

    /// <summary>For acks: whether the job ends as cancelled if that was requested.</summary>
    public bool UnlessCancelled { get; init; }

    /// <summary>For nacks: whether the job dies without further retries.</summary>
    public bool Dead { get; init; }

    /// <summary>For nacks: whether the token can still ack the job afterwards.</summary>
    public bool AllowsAck { get; init; }

    /// <summary>For nacks: whether <see cref="FollowUps"/> is ignored unless the job dies.</summary>
    public bool ThenOnlyIfDead { get; init; }

    /// <summary>For releases: whether the handler had begun.</summary>
    public bool Started { get; init; }

    /// <summary>For reschedules: the kind of the new payload, or null to keep the payload.</summary>
    public PayloadKind? PayloadKind { get; init; }

    public string? Payload { get; init; }

    public string? ContentType { get; init; }

    /// <summary>For reschedules: the new priority, or null to keep it.</summary>
    public int? Priority { get; init; }

    /// <summary>For all calls but extends: the jobs to enqueue with the call.</summary>
    public IReadOnlyList<ModelFollowUp> FollowUps { get; init; } = [];

    /// <summary>For extends, nacks and releases: the new resume state, or null to keep the current one.</summary>
    public ModelResume? Resume { get; init; }

    /// <summary>For extends: a change to the resume state, in place of <see cref="Resume"/>.</summary>
    public ModelPatch? Patch { get; init; }

    /// <summary>For releases: the jobs to wait for, which are external jobs or references to <see cref="FollowUps"/>.</summary>
    public IReadOnlyList<Dependency> DependsOn { get; init; } = [];

    /// <summary>For releases: whether the job also continues if a job in <see cref="DependsOn"/> fails.</summary>
    public bool RunsAfterFailure { get; init; }

    /// <summary>For releases without dependencies: the message that ends the delay.</summary>
    public ModelMailbox.Position? AwaitMessage { get; init; }

    /// <summary>For reschedules: the positions before which messages are dropped, or null to keep all.</summary>
    public IReadOnlyList<ModelMailbox.Position>? FirstUnread { get; init; }
}
