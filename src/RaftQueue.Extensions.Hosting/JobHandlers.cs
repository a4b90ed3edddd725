using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>The handlers of one queue. Selects the handler for a job and runs it in a new scope.</summary>
internal sealed class JobHandlers
{
    private readonly IReadOnlyList<Registration> _registrations;
    private readonly Dictionary<string, Registration> _byType = new(StringComparer.Ordinal);
    private readonly Registration? _untyped;

    /// <summary>Indexes a queue's handlers by job type.</summary>
    /// <exception cref="InvalidOperationException">
    /// Two handlers are registered for the same job type, or both have no type.
    /// </exception>
    public JobHandlers(string queue, IReadOnlyList<Registration> registrations)
    {
        Queue = queue;
        _registrations = registrations;
        Registration[] untyped = [.. registrations.Where(handler => handler.Types.Count == 0)];
        if (untyped.Length > 1)
            throw Conflict(untyped[0], untyped[1], "jobs without a type");
        _untyped = registrations is [var only] ? only : untyped.FirstOrDefault();
        foreach (Registration handler in registrations)
            Claim(handler, handler.Types);

        // A handler for the derived type itself takes precedence over a handler for its base type.
        HashSet<string> claimed = new(_byType.Keys, StringComparer.Ordinal);
        foreach (Registration handler in registrations)
            Claim(handler, handler.DerivedTypes.Where(type => !claimed.Contains(type)));
    }

    /// <summary>A job handler that was registered with <c>AddJobHandler</c>.</summary>
    /// <param name="Types">
    /// The <see cref="JobInfo.Type"/> values that the handler accepts. Empty if the payload type has no job type name.
    /// </param>
    /// <param name="Options">The options of the queue's worker.</param>
    /// <param name="HandleAsync">Resolves the handler from the job's scope and runs it.</param>
    internal sealed record Registration(
        string Queue,
        IReadOnlyList<string> Types,
        HostedWorkerOptions Options,
        Func<JobContext, CancellationToken, Task> HandleAsync
    )
    {
        /// <summary>The handler's class, for error messages.</summary>
        public Type? Handler { get; init; }

        /// <summary>The payload's type, which the client must be able to deserialize.</summary>
        public Type? Payload { get; init; }

        /// <summary>The key of the client that leases the jobs, or null for the default client.</summary>
        public string? ClientName => Options.ClientName;

        /// <summary>The names of the derived types that the payload type declares for JSON polymorphism.</summary>
        public IReadOnlyList<string> DerivedTypes { get; init; } = [];

        /// <summary>The maximum number of jobs in one call of the handler.</summary>
        public int BatchSize { get; init; } = 1;

        public bool IsBatch { get; init; }

        public bool IsOrdered { get; init; }

        /// <summary>Whether <c>AddJobHandlers</c> found the handler in an assembly.</summary>
        public bool IsScanned { get; init; }

        public static Registration? In(ServiceDescriptor service) => service.ImplementationInstance as Registration;

        /// <summary>Returns whether this registration takes the place of one that is found in an assembly.</summary>
        public bool Overrides(Type? handler, Type? payload) => !IsScanned && Handler == handler && Payload == payload;
    }

    public string Queue { get; }

    public IReadOnlyList<Registration> Registrations => _registrations;

    /// <summary>The job types that have a handler.</summary>
    public IEnumerable<string> Types => _byType.Keys;

    /// <summary>The limits that the handlers' payload types declare.</summary>
    public IEnumerable<string> Limits =>
        _registrations.SelectMany(handler => handler.Payload?.GetCustomAttribute<JobOptionsAttribute>()?.Limits ?? []);

    /// <summary>The types that may be leased in sequences, or null. An ordinary handler must never receive one.</summary>
    public IReadOnlyList<string>? OrderedBatchTypes =>
        _registrations.All(handler => handler.IsOrdered) ? ["*"]
        : _byType.Keys.Where(type => _byType[type].IsOrdered).ToArray() is [_, ..] types ? types
        : null;

    public int? OrderedBatchSize => _registrations.Where(handler => handler.IsOrdered).Max(handler => (int?)handler.BatchSize);

    public int MaxBatchSize => _registrations.Max(handler => handler.BatchSize);

    /// <summary>The number of jobs that fill one batch of every batch handler.</summary>
    public int TotalBatchSize => _registrations.Where(handler => handler.BatchSize > 1).Sum(handler => handler.BatchSize);

    /// <summary>Groups the handlers of one client by queue.</summary>
    public static IReadOnlyList<JobHandlers> Of(IEnumerable<Registration> registrations, string? clientName = null) =>
        [
            .. registrations
                .Where(handler => handler.ClientName == clientName)
                .Where(handler =>
                    !handler.IsScanned || !registrations.Any(other => other.Overrides(handler.Handler, handler.Payload))
                )
                .GroupBy(handler => handler.Queue, StringComparer.Ordinal)
                .Select(queue => new JobHandlers(queue.Key, [.. queue])),
        ];

    /// <summary>Fails at startup if a payload type cannot be deserialized, before its jobs use up their attempts.</summary>
    /// <exception cref="NotSupportedException">A payload type loses data, or the serializer options lack it.</exception>
    public void CheckPayloadTypes(RaftQueueClient client)
    {
        foreach (Type payload in _registrations.Select(handler => handler.Payload).OfType<Type>())
            TypeCheck.RequirePayload(client.GetPayloadInfo(payload));
    }

    /// <summary>
    /// Returns the handler for a job type, or null if there is none, as when an old version of the application receives a job
    /// from a newer one. A job without a type, such as one enqueued from another language, goes to the queue's only handler, or
    /// to the handler that declares no types.
    /// </summary>
    public Registration? Find(string? type) =>
        type is null ? _untyped : _byType.GetValueOrDefault(type) ?? (_registrations is [{ Types.Count: 0 } only] ? only : null);

    /// <summary>Runs a handler inside the registered middleware.</summary>
    public static async Task<JobOutcome> HandleAsync(
        Registration handler,
        IServiceProvider services,
        RunningJob running,
        CancellationToken cancellationToken
    )
    {
        using IDisposable capture = JobLoggerProvider.BeginCapture(running);
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        var context = new JobContext(running, scope.ServiceProvider);
        int? followUpsBefore = null;
        JobOutcome? outcome = null;
        bool isPermanent = false;
        try
        {
            await MiddlewarePipeline.Of(services).HandleAsync(context, CallHandlerAsync, cancellationToken).ConfigureAwait(false);
            return outcome = running.UnlessCutShort(context.Outcome);
        }
        catch (Exception exception) when (PermanentFailureException.IsPermanent(exception))
        {
            isPermanent = true;
            throw;
        }
        finally
        {
            // The steps that are still running may use the scope's services.
            if (running.Resumable is { } resumable)
                await resumable.CloseAsync(outcome, isPermanent).ConfigureAwait(false);
        }

        // Middleware may catch the handler's exception or call the handler again. Keep only the follow-up jobs of the last call
        // and, if it threw, only those requested with ThenIfDead.
        async Task CallHandlerAsync()
        {
            int count = followUpsBefore ??= running.FollowUpCount;
            running.DiscardFollowUps(count, keepIfDead: false);
            running.Resumable?.ForgetNames();
            try
            {
                await handler.HandleAsync(context, cancellationToken).ConfigureAwait(false);

                // Middleware must not record the success of unfinished work.
                context.Outcome = running.UnlessCutShort(context.Outcome);
            }
            catch (OperationCanceledException) when (running.Resumable?.Outcome is JobOutcome.Return release)
            {
                // A wait or a shutdown is not a failure, so middleware must not log or retry it as one.
                context.Outcome = release;
            }
            catch (Exception)
            {
                running.DiscardFollowUps(count, keepIfDead: true);
                ThrowIfAttemptFailed();
                throw;
            }

            ThrowIfAttemptFailed();
        }

        // Middleware sees a step's own error, whatever the handler did with the exception that unwound it.
        void ThrowIfAttemptFailed()
        {
            if (running.Resumable?.Outcome is not JobOutcome.Failure { Final: false, Exception: { } original } failure)
                return;
            context.Outcome = failure;
            running.Resumable.ThrowToMiddleware(original);
        }
    }

    private void Claim(Registration handler, IEnumerable<string> types)
    {
        foreach (string type in types.Distinct(StringComparer.Ordinal))
        {
            if (!_byType.TryAdd(type, handler))
                throw Conflict(_byType[type], handler, $"jobs of type \"{type}\"");
        }
    }

    private InvalidOperationException Conflict(Registration first, Registration second, string jobs) =>
        new(
            $"The handlers {first.Handler} and {second.Handler} of queue \"{Queue}\" both claim {jobs}. "
                + "Remove one registration, or give them distinct names with [JobType] or the Types option of AddJobHandler."
        );
}
