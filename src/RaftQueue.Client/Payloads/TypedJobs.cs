using System.Collections.Concurrent;
using System.Reflection;

namespace RaftQueue.Client;

/// <summary>Creates jobs from payload objects. Every typed call uses this class, so all apply the type's attributes.</summary>
internal static class TypedJobs
{
    /// <summary>The server's default for <see cref="RetryOptions.Max"/>.</summary>
    private static readonly TimeSpan DefaultMaxRetryDelay = TimeSpan.FromHours(1);

    private static readonly ConcurrentDictionary<Type, NewJob> Templates = new();

    /// <summary>Returns a job with the payload, the options, and the type's settings where the options have none.</summary>
    public static NewJob Create(JsonText payload, Type type, NewJob? options)
    {
        NewJob template = TemplateOf(type);
        RetryOptions? retry = template.Retry;
        // The default maximum would silently shorten every delay. Templates omit this, so that derived types do not inherit it.
        if (retry is { Max: null } && retry.Base > DefaultMaxRetryDelay)
            retry = retry with { Max = retry.Base };
        NewJob job = options is null
            ? template with
            {
                Payload = payload,
                Retry = retry,
            }
            : options with
            {
                Payload = payload,
                Type = options.Type ?? template.Type,
                DeclaredQueue = template.DeclaredQueue,
                MaxAttempts = options.MaxAttempts ?? template.MaxAttempts,
                Retry = options.Retry ?? retry,
                Timeout = options.Timeout ?? template.Timeout,
                Limits = options.Limits ?? template.Limits,
                Priority = options.Priority ?? template.Priority,
                Keep = options.Keep ?? template.Keep,
                KeepDead = options.KeepDead ?? template.KeepDead,
            };
        return options?.Unique is null && template.Unique is { } unique ? DerivedKeys.Add(job, unique) : job;
    }

    /// <summary>Rejects a list of jobs in a call for one job, because no handler of its items would receive it.</summary>
    /// <exception cref="ArgumentException">The payload is such a list, and the options do not name a job type.</exception>
    public static T RequireSingle<T>(T payload, EnqueueOptions? options) =>
        options?.Type is null && JobTypes.IsListOfJobs(payload)
            ? throw new ArgumentException(
                "This call creates one job, but the payload is a list. For one job per item, use EnqueueManyAsync or repeat "
                    + "the call. For one job with the whole list, wrap the list in a record or pass NewJob.Of(list).",
                nameof(payload)
            )
            : payload;

    /// <summary>Returns the queue that a payload type declares, or null.</summary>
    public static string? QueueOf(Type type) => TemplateOf(type).DeclaredQueue;

    /// <summary>Separates a job from its queue, for a call that has no queue argument.</summary>
    /// <param name="type">The payload's type, for the error message.</param>
    /// <exception cref="ArgumentException">Neither the job nor its payload's type names a queue.</exception>
    public static (string Queue, NewJob Job) Route(NewJob job, Type type) =>
        job.Queue is { } queue ? (queue, job with { Queue = null }) : (job.DeclaredQueue ?? throw NoQueue(type), job);

    public static ArgumentException NoQueue(Type type) =>
        new($"{type} declares no queue. Pass a queue name, or add [JobOptions(Queue = \"name\")] to the payload's type.");

    private static NewJob TemplateOf(Type type) => Templates.GetOrAdd(type, static type =>
        {
            type = Nullable.GetUnderlyingType(type) ?? type;
            NewJob inherited = type.BaseType is { } parent ? TemplateOf(parent) : new NewJob();
            JobOptionsAttribute? own = type.GetCustomAttribute<JobOptionsAttribute>(inherit: false);
            if (own?.Settings.Unique is { } unique && (unique.Until == UniqueUntil.Window) != unique.Window.HasValue)
            {
                throw new ArgumentException(
                    $"The [JobOptions] of {type} are invalid. UniqueWindowSeconds is required with UniqueUntil.Window, "
                        + "and is not allowed with other values."
                );
            }

            return new NewJob
            {
                Type = JobTypes.NameOf(type),
                DeclaredQueue = own?.Queue ?? inherited.DeclaredQueue,
                MaxAttempts = own?.Settings.MaxAttempts ?? inherited.MaxAttempts,
                Retry = Inherit(own?.Settings.Retry, inherited.Retry),
                Timeout = own?.Settings.Timeout ?? inherited.Timeout,
                Limits = own?.Settings.Limits ?? inherited.Limits,
                Priority = own?.Settings.Priority ?? inherited.Priority,
                Keep = own?.Settings.Keep ?? inherited.Keep,
                KeepDead = own?.Settings.KeepDead ?? inherited.KeepDead,
                Unique = own?.Settings.Unique ?? inherited.Unique,
            };
        });

    private static RetryOptions? Inherit(RetryOptions? own, RetryOptions? inherited) =>
        own is null || inherited is null
            ? own ?? inherited
            : new RetryOptions
            {
                Backoff = own.Backoff ?? inherited.Backoff,
                Base = own.Base ?? inherited.Base,
                Max = own.Max ?? inherited.Max,
            };
}
