using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftQueue.Extensions.Hosting;

/// <summary>The declarations of one client. Holds back the workers, jobs and enqueues that depend on them. Thread-safe.</summary>
internal sealed class ClientDeclarations
{
    /// <summary>How long enqueues wait before the application has started. The start may be waiting for them.</summary>
    private static readonly TimeSpan EarlyEnqueueWait = TimeSpan.FromSeconds(1);

    private readonly ILogger _logger;
    private readonly RecentMessages _warnings = new();
    private readonly (DeclaredLimit Limit, DeclarationState State)[] _limits;
    private readonly Dictionary<string, (DeclaredQueue Queue, DeclarationState State)> _queues = new(StringComparer.Ordinal);
    private readonly Lazy<Task> _earlyDeadline = new(() => Task.Delay(EarlyEnqueueWait));
    private volatile Task? _deadline;

    public ClientDeclarations(IEnumerable<Declaration> declarations, ILogger logger)
    {
        _logger = logger;
        Declaration[] all = [.. declarations];
        States = [.. all.OrderBy(each => all.Count(each.Follows)).Select(each => new DeclarationState(each, logger))];
        List<(DeclaredLimit, DeclarationState)> limits = [];
        foreach (DeclarationState state in States)
        {
            if (state.Declaration is DeclaredLimit limit)
                limits.Add((limit, state));
            else if (state.Declaration is DeclaredQueue queue)
                _queues[queue.Name] = (queue, state);
        }

        _limits = [.. limits];
    }

    /// <summary>All declarations, each after those that it <see cref="Declaration.Follows"/>.</summary>
    public IReadOnlyList<DeclarationState> States { get; }

    /// <summary>The longest time for which a worker waits for limits that its queue is not known to need.</summary>
    public TimeSpan HeadStart { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>How long after the start enqueues wait. It outlasts a leader election.</summary>
    public TimeSpan EnqueueWait { get; set; } = TimeSpan.FromSeconds(5);

    public static ClientDeclarations Of(IServiceProvider services, string? clientName) =>
        services.GetKeyedService<ClientDeclarations>(clientName) ?? new([], NullLogger.Instance);

    /// <summary>Records that the application has started, so that the declarations are now being stored.</summary>
    public void OnStarted() => _deadline = Task.Delay(EnqueueWait);

    /// <summary>Completes when a worker may lease from a queue, or when it is stopped.</summary>
    /// <param name="limits">The limits that the queue's jobs are known to name.</param>
    public async Task WaitBeforeLeasingAsync(string queue, IEnumerable<string> limits, CancellationToken stoppingToken)
    {
        List<DeclarationState> needed = [.. Covering(limits)];
        if (_queues.TryGetValue(queue, out (DeclaredQueue Queue, DeclarationState State) declared))
            needed.AddRange([declared.State, .. Covering(declared.Queue.Settings.Defaults?.Limits ?? [])]);

        // Any producer can name any limit. FindMissingLimit catches such a job, but its release uses a permit of the rate, so the
        // limits get a head start, which is normally one round trip.
        await Task.WhenAll(_limits.Select(each => each.State).Concat(needed).Select(state => state.Answered))
            .WaitAsync(HeadStart, stoppingToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (DeclarationState state in needed)
        {
            if (state.Stored.IsCompleted || stoppingToken.IsCancellationRequested)
                continue;
            _logger.LogInformation("The worker for queue {Queue} waits until the {Declaration} is stored", queue, state);
            await state.Stored.WaitAsync(stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns a declared limit of the job that may not have applied to its lease, or null.</summary>
    public DeclarationState? FindMissingLimit(RunningJob running) =>
        _limits.Length == 0
            ? null
            : Covering(running.Job.Limits).FirstOrDefault(state => !state.WasStoredAt(running.LeaseRequestedAt));

    /// <summary>
    /// Delays an enqueue until its queue's settings are stored. All enqueues share one deadline, because the start itself may be
    /// waiting for one, and because an outbox must keep working while the cluster is unavailable.
    /// </summary>
    public async Task WaitBeforeEnqueueAsync(string queue)
    {
        if (_queues.GetValueOrDefault(queue) is not ({ AffectsEnqueues: true }, { Stored.IsCompleted: false } state))
            return;
        if (_deadline is null)
            await Task.WhenAny(state.Answered, _earlyDeadline.Value).ConfigureAwait(false);
        if (_deadline is { } deadline)
            await Task.WhenAny(state.Answered, deadline).ConfigureAwait(false);
        if (!state.Stored.IsCompleted && _warnings.ShouldLog(queue))
        {
            _logger.LogWarning(
                "The declared settings of queue {Queue} are not stored yet, so new jobs get its current ones",
                queue
            );
        }
    }

    private IEnumerable<DeclarationState> Covering(IEnumerable<string> names) =>
        _limits.Where(each => names.Any(each.Limit.Covers)).Select(each => each.State);
}
