using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>The handlers of one queue: finds the one for a job and runs it in a scope of its own.</summary>
internal sealed class JobHandlers
{
    private readonly IReadOnlyList<Registration> _registrations;
    private readonly Dictionary<string, Registration> _byType = new(StringComparer.Ordinal);
    private readonly Registration? _untyped;

    /// <exception cref="InvalidOperationException">Two handlers claim the same jobs.</exception>
    public JobHandlers(string queue, IReadOnlyList<Registration> registrations)
    {
        Queue = queue;
        _registrations = registrations;
        Registration[] untyped = [.. registrations.Where(handler => handler.Types.Count == 0)];
        if (untyped.Length > 1) throw Conflict(untyped[0], untyped[1], "jobs without a type");
        _untyped = registrations is [var only] ? only : untyped.FirstOrDefault();
        foreach (Registration handler in registrations) Claim(handler, handler.Types);

        // A handler for the derived type itself takes precedence over a handler for its base type.
        HashSet<string> claimed = new(_byType.Keys, StringComparer.Ordinal);
        foreach (Registration handler in registrations)
            Claim(handler, handler.DerivedTypes.Where(type => !claimed.Contains(type)));
    }

    /// <param name="Queue">The queue.</param>
    /// <param name="Types">The <see cref="Job.Type"/> of the jobs that it takes; none where the payload's class has no name of its own.</param>
    /// <param name="Configure">Changes how the queue's worker works.</param>
    /// <param name="HandleAsync">Makes the handler in a scope, and runs it on the job.</param>
    internal sealed record Registration(
        string Queue,
        IReadOnlyList<string> Types,
        Func<WorkerOptions, WorkerOptions>? Configure,
        Func<JobContext, CancellationToken, Task> HandleAsync)
    {
        /// <summary>The handler's class, for error messages.</summary>
        public Type? Handler { get; init; }

        /// <summary>The names of the derived types that the payload type declares for JSON polymorphism.</summary>
        public IReadOnlyList<string> DerivedTypes { get; init; } = [];
    }

    public string Queue { get; }

    /// <summary>The job types that have a handler.</summary>
    public IEnumerable<string> Types => _byType.Keys;

    public static IReadOnlyList<JobHandlers> Of(IEnumerable<Registration> registrations) =>
        [.. registrations.GroupBy(handler => handler.Queue, StringComparer.Ordinal).Select(queue => new JobHandlers(queue.Key, [.. queue]))];

    public WorkerOptions Configure(WorkerOptions options) =>
        _registrations.Aggregate(options, (changed, registration) => registration.Configure?.Invoke(changed) ?? changed);

    /// <summary>
    /// The handler for jobs of a type; null when this program has none, as an old version has none for what a new one enqueues. A job without a
    /// type, as programs in other languages enqueue it, goes to the queue's only handler, or to the one that names no types.
    /// </summary>
    public Registration? Find(string? type) =>
        type is null ? _untyped : _byType.GetValueOrDefault(type) ?? (_registrations is [{ Types.Count: 0 } only] ? only : null);

    /// <summary>Runs a handler and the filters around it.</summary>
    public static async Task<JobOutcome> HandleAsync(Registration handler, IServiceProvider services, JobRun run, CancellationToken cancel)
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        var context = new JobContext(run, scope.ServiceProvider);
        int? followUpsBefore = null;
        Func<Task> handle = Filter(services, (filter, next) => filter.HandleAsync(context, next, cancel), CallHandlerAsync);
        await handle().ConfigureAwait(false);
        return context.Outcome;

        // A filter may catch the handler's exception or call the handler again. Only the last call's follow-ups count,
        // and a call that threw has not succeeded.
        async Task CallHandlerAsync()
        {
            int count = followUpsBefore ??= run.FollowUpCount;
            run.DiscardFollowUps(count, keepIfDead: false);
            try
            {
                await handler.HandleAsync(context, cancel).ConfigureAwait(false);
            }
            catch
            {
                run.DiscardFollowUps(count, keepIfDead: true);
                throw;
            }
        }
    }

    /// <summary>Runs the program's filters around an enqueue.</summary>
    public static Func<EnqueueContext, Func<Task>, Task> AroundEnqueues(IServiceProvider services) =>
        (context, send) => Filter(services, (filter, next) => filter.EnqueueAsync(context, next), send)();

    private static Func<Task> Filter(IServiceProvider services, Func<IJobFilter, Func<Task>, Task> call, Func<Task> last) =>
        services.GetServices<IJobFilter>().Reverse().Aggregate(last, (next, filter) => () => call(filter, next));

    private void Claim(Registration handler, IEnumerable<string> types)
    {
        foreach (string type in types.Distinct(StringComparer.Ordinal))
        {
            if (!_byType.TryAdd(type, handler)) throw Conflict(_byType[type], handler, $"jobs of type \"{type}\"");
        }
    }

    private InvalidOperationException Conflict(Registration first, Registration second, string jobs) => new(
        $"The handlers {first.Handler} and {second.Handler} of queue \"{Queue}\" both claim {jobs}. "
        + "Remove one registration, or give them distinct names with [JobType] or the types argument of AddJobHandler.");
}
