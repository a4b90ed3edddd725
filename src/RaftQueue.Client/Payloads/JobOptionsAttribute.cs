namespace RaftQueue.Client;

/// <summary>
/// Declares the queue and the settings of the jobs whose payload has this type:
/// <c>[JobOptions(Queue = "mail", MaxAttempts = 5)]</c>. A queue or setting that a call specifies takes precedence, and a setting
/// that neither specifies uses the queue's default. A derived class inherits each property that it does not set itself.
/// </summary>
/// <remarks>
/// The producer applies the settings when it creates a job, so changing them does not affect existing jobs. If any of the three
/// retry properties is set, the queue's retry policy does not apply, and the others have the server's defaults.
/// </remarks>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = true)]
public sealed class JobOptionsAttribute : Attribute
{
    /// <summary>The queue of the calls and handlers that name none.</summary>
    public string? Queue { get; set; }

    /// <inheritdoc cref="JobSettings.MaxAttempts"/>
    public int MaxAttempts
    {
        get => Settings.MaxAttempts ?? 0;
        set => Settings = Settings with { MaxAttempts = value };
    }

    /// <summary>How the delay grows between retries. <see cref="JobSettings.Retry"/> replaces it and both delays.</summary>
    public Backoff Backoff
    {
        get => Retry.Backoff ?? default;
        set => Retry = Retry with { Backoff = value };
    }

    /// <inheritdoc cref="RetryOptions.Base"/>
    public double RetryBaseSeconds
    {
        get => Retry.Base?.TotalSeconds ?? 0;
        set => Retry = Retry with { Base = TimeSpan.FromSeconds(value) };
    }

    /// <summary>The maximum delay, before jitter. The default is one hour, or <see cref="RetryBaseSeconds"/> if longer.</summary>
    public double RetryMaxSeconds
    {
        get => Retry.Max?.TotalSeconds ?? 0;
        set => Retry = Retry with { Max = TimeSpan.FromSeconds(value) };
    }

    /// <inheritdoc cref="JobSettings.Timeout"/>
    public double TimeoutSeconds
    {
        get => Settings.Timeout?.TotalSeconds ?? 0;
        set => Settings = Settings with { Timeout = TimeSpan.FromSeconds(value) };
    }

    /// <summary>Up to 8 named limits, such as <c>stripe</c>. See <see cref="JobSettings.Limits"/>.</summary>
    public string[] Limits
    {
        get => [.. Settings.Limits ?? []];
        set => Settings = Settings with { Limits = [.. value] };
    }

    /// <inheritdoc cref="JobSettings.Priority"/>
    public int Priority
    {
        get => Settings.Priority ?? 0;
        set => Settings = Settings with { Priority = value };
    }

    /// <inheritdoc cref="JobSettings.Keep"/>
    public double KeepSeconds
    {
        get => Settings.Keep?.TotalSeconds ?? 0;
        set => Settings = Settings with { Keep = TimeSpan.FromSeconds(value) };
    }

    /// <inheritdoc cref="JobSettings.KeepDead"/>
    public double KeepDeadSeconds
    {
        get => Settings.KeepDead?.TotalSeconds ?? 0;
        set => Settings = Settings with { KeepDead = TimeSpan.FromSeconds(value) };
    }

    /// <summary>
    /// Makes the jobs unique: until this point, enqueuing the same type and JSON payload in the same queue returns the existing
    /// job. By default, jobs are not unique. <see cref="NewJob.Unique"/> replaces this property and the window.
    /// </summary>
    public UniqueUntil UniqueUntil
    {
        get => Unique.Until ?? default;
        set => Unique = Unique with { Until = value };
    }

    /// <summary>Makes the jobs unique for this long after they are enqueued. Implies <see cref="UniqueUntil.Window"/>.</summary>
    public double UniqueWindowSeconds
    {
        get => Unique.Window?.TotalSeconds ?? 0;
        set => Unique = Unique with { Until = Unique.Until ?? UniqueUntil.Window, Window = TimeSpan.FromSeconds(value) };
    }

    /// <summary>The properties that were set. An attribute's arguments cannot be nullable, so they are recorded here.</summary>
    internal NewJob Settings { get; private set; } = new();

    private UniqueOptions Unique
    {
        get => Settings.Unique ?? new UniqueOptions(Key: "");
        set => Settings = Settings with { Unique = value };
    }

    private RetryOptions Retry
    {
        get => Settings.Retry ?? new RetryOptions();
        set => Settings = Settings with { Retry = value };
    }
}
