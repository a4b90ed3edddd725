using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client.Administration;

// The overloads with a condition have a lower priority, so that a bare "default" after the name is the cancellation token.
public partial class RaftQueueAdministrationClient
{
    /// <summary>Returns all schedules, ordered by name. If there are many, use <see cref="ListSchedulesAsync"/>.</summary>
    public virtual async Task<IReadOnlyList<ScheduleInfo>> GetSchedulesAsync(CancellationToken cancellationToken = default) =>
        await ListSchedulesAsync(new(), cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>Lists the schedules that match a filter, ordered by name. Pages are fetched during the enumeration.</summary>
    public virtual IAsyncEnumerable<ScheduleInfo> ListSchedulesAsync(
        ScheduleFilter filter,
        CancellationToken cancellationToken = default
    ) => _api.PagesAsync("v1/schedules?limit=1000" + filter.ToQuery(), cancellationToken).SelectMany(page => page.Schedules!);

    /// <summary>Returns a schedule, or null if it does not exist.</summary>
    public virtual Task<ScheduleInfo?> GetScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Get, SchedulePath(name)),
            "schedule_not_found",
            ClientJson.Default.ScheduleInfo,
            cancellationToken
        );

    /// <summary>
    /// Deletes a schedule if the condition holds, but not the jobs that it created. Returns false if the schedule does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">The condition does not hold (<c>version_mismatch</c>).</exception>
    public virtual Task<bool> DeleteScheduleAsync(
        string name,
        ScheduleCondition? condition,
        CancellationToken cancellationToken = default
    ) => _api.DeleteAsync(ForSchedule(HttpMethod.Delete, name, condition), "schedule_not_found", cancellationToken);

    /// <summary>
    /// Pauses a schedule until it is resumed. Runs that are due while it is paused are skipped. Returns null if the schedule does
    /// not exist.
    /// </summary>
    public virtual Task<ScheduleInfo?> PauseScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        PauseScheduleAsync(name, condition: null, cancellationToken);

    /// <summary>Pauses a schedule if the condition holds. Returns null if the schedule does not exist.</summary>
    /// <inheritdoc cref="DeleteScheduleAsync" path="/exception"/>
    [OverloadResolutionPriority(-1)]
    public virtual Task<ScheduleInfo?> PauseScheduleAsync(
        string name,
        ScheduleCondition? condition,
        CancellationToken cancellationToken = default
    ) => ControlScheduleAsync(name, "pause", condition, ClientJson.Default.ScheduleInfo, cancellationToken);

    /// <summary>Resumes a paused schedule. Returns null if the schedule does not exist.</summary>
    public virtual Task<ScheduleInfo?> ResumeScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        ResumeScheduleAsync(name, condition: null, cancellationToken);

    /// <summary>Resumes a paused schedule if the condition holds. Returns null if the schedule does not exist.</summary>
    /// <inheritdoc cref="DeleteScheduleAsync" path="/exception"/>
    [OverloadResolutionPriority(-1)]
    public virtual Task<ScheduleInfo?> ResumeScheduleAsync(
        string name,
        ScheduleCondition? condition,
        CancellationToken cancellationToken = default
    ) => ControlScheduleAsync(name, "resume", condition, ClientJson.Default.ScheduleInfo, cancellationToken);

    /// <summary>
    /// Enqueues the schedule's job immediately, even if the schedule is paused or its previous job is unfinished. Returns null if
    /// the schedule does not exist.
    /// </summary>
    public virtual Task<EnqueuedJob?> RunScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        RunScheduleAsync(name, condition: null, cancellationToken);

    /// <summary>Enqueues the schedule's job if the condition holds. Returns null if the schedule does not exist.</summary>
    /// <inheritdoc cref="DeleteScheduleAsync" path="/exception"/>
    [OverloadResolutionPriority(-1)]
    public virtual Task<EnqueuedJob?> RunScheduleAsync(
        string name,
        ScheduleCondition? condition,
        CancellationToken cancellationToken = default
    ) => ControlScheduleAsync(name, "run", condition, ClientJson.Default.EnqueuedJob, cancellationToken);

    /// <summary>
    /// Enqueues a job for each occurrence from <paramref name="from"/> until before <paramref name="to"/>, also for those that
    /// have already run. Returns null if the schedule does not exist.
    /// </summary>
    /// <remarks>
    /// All jobs are enqueued, or none. The schedule's start and end apply, but its pause and its overlap setting do not.
    /// </remarks>
    /// <exception cref="RaftQueueException">
    /// The range ends in the future or has more than 1,000 occurrences, or a fixed interval has no start
    /// (<c>invalid_request</c>); a unique key would drop an occurrence (<c>unique_conflict</c>); or the condition does not hold
    /// (<c>version_mismatch</c>).
    /// </exception>
    public virtual Task<Backfill?> BackfillScheduleAsync(
        string name,
        DateTimeOffset from,
        DateTimeOffset to,
        CancellationToken cancellationToken = default
    ) => BackfillScheduleAsync(name, from, to, options: null, cancellationToken);

    /// <summary>Backfills a schedule with settings, such as a dry run or a condition.</summary>
    /// <inheritdoc cref="BackfillScheduleAsync(string, DateTimeOffset, DateTimeOffset, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public virtual Task<Backfill?> BackfillScheduleAsync(
        string name,
        DateTimeOffset from,
        DateTimeOffset to,
        BackfillOptions? options,
        CancellationToken cancellationToken = default
    )
    {
        options ??= new();
        ApiRequest request = Post(
            SchedulePath(name) + "/backfill",
            new BackfillRequest(from, to, options.DryRun),
            ClientJson.Default.BackfillRequest,
            options.DryRun ? null : options.IdempotencyKey ?? NewKey()
        ) with
        {
            Condition = options.Condition,
            IsDryRun = options.DryRun,
        };
        return _api.FindAsync(request, "schedule_not_found", ClientJson.Default.Backfill, cancellationToken);
    }

    /// <summary>The request has an empty JSON body, because HttpClient automatically retries a POST that has none.</summary>
    private Task<T?> ControlScheduleAsync<T>(
        string name,
        string verb,
        ScheduleCondition? condition,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken
    )
        where T : class =>
        _api.FindAsync(
            new ApiRequest(HttpMethod.Post, $"{SchedulePath(name)}/{verb}")
            {
                Body = new("{}"u8.ToArray()),
                IdempotencyKey = NewKey(),
                Condition = condition,
            },
            "schedule_not_found",
            type,
            cancellationToken
        );
}
