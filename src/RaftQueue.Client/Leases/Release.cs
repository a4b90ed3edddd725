using System.Text.Json.Serialization;

namespace RaftQueue.Client.Leases;

/// <summary>Returns a leased job to its queue without counting the attempt.</summary>
public sealed record Release(string Token)
{
    /// <summary>How long the job waits before it can be leased again, or null for no delay.</summary>
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay
    {
        get;
        init => field = MillisecondsConverter.ClampDelay(value);
    }

    /// <summary>Why the job is released, which is shown as <see cref="Attempt.Reason"/>.</summary>
    public string? Reason { get; init; }

    /// <summary>
    /// Whether the job's handler had begun. A released job that has never begun expires at its original deadline, if it has one.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Started { get; init; }

    /// <inheritdoc cref="Extend.ResumeState"/>
    public JsonText? ResumeState { get; init; }

    /// <inheritdoc cref="Extend.ResumeSequence"/>
    public long? ResumeSequence { get; init; }

    /// <inheritdoc cref="Extend.Progressed"/>
    public bool? Progressed { get; init; }

    /// <inheritdoc cref="Extend.ResumePatch"/>
    [JsonInclude]
    internal JsonText? ResumePatch { get; init; }

    [JsonInclude]
    internal long? ResumeBase { get; init; }

    /// <inheritdoc cref="Ack.Then"/>
    public IReadOnlyList<NewJob>? Then { get; init; }

    /// <summary>
    /// Blocks the job until these jobs have finished. Each is either <c>#name</c>, for the <see cref="NewJob.Ref"/> of a job in
    /// <see cref="Then"/>, or the id of an external job. They are appended to <see cref="JobInfo.Dependencies"/>. The job keeps
    /// its group slot and its unique key while it waits.
    /// </summary>
    public IReadOnlyList<string>? DependsOn { get; init; }

    /// <inheritdoc cref="NewJob.OnDependencyFailure"/>
    public DependencyFailureBehavior? OnDependencyFailure { get; init; }

    /// <summary>The message that ends the <see cref="Delay"/>, at once if the job already has it.</summary>
    public AwaitedMessage? AwaitMessage { get; init; }
}
