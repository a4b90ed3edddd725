using System.Text.Json;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Creates or replaces a recurring schedule. If its timing is unchanged, the upcoming run times are preserved.
    /// </summary>
    public Task<ScheduleInfo> PutScheduleAsync(string name, NewSchedule schedule, CancellationToken cancellationToken = default)
    {
        schedule = schedule with { Job = schedule.Job?.For(_options.Json) };
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(schedule, ClientJson.Relaxed.NewSchedule);
        return _api.SendAsync(
            new ApiRequest(HttpMethod.Put, SchedulePath(name)) { Body = new(body) },
            ClientJson.Default.ScheduleInfo,
            cancellationToken
        );
    }

    /// <summary>Returns all schedules, ordered by name.</summary>
    public async Task<IReadOnlyList<ScheduleInfo>> GetSchedulesAsync(CancellationToken cancellationToken = default) =>
        await PagesAsync("v1/schedules?limit=1000", cancellationToken)
            .SelectMany(page => page.Schedules!)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns a schedule, or null if it does not exist.</summary>
    public Task<ScheduleInfo?> GetScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Get, SchedulePath(name)),
            "schedule_not_found",
            ClientJson.Default.ScheduleInfo,
            cancellationToken
        );

    /// <summary>Deletes a schedule, but not the jobs that it created. Returns false if the schedule does not exist.</summary>
    public Task<bool> DeleteScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync(SchedulePath(name), "schedule_not_found", cancellationToken);

    /// <summary>
    /// Pauses a schedule until <see cref="ResumeScheduleAsync"/> is called. Runs that are due while it is paused are skipped.
    /// Returns null if the schedule does not exist.
    /// </summary>
    public Task<ScheduleInfo?> PauseScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        FindAsync(ScheduleRequest(name, "pause"), "schedule_not_found", ClientJson.Default.ScheduleInfo, cancellationToken);

    public Task<ScheduleInfo?> ResumeScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        FindAsync(ScheduleRequest(name, "resume"), "schedule_not_found", ClientJson.Default.ScheduleInfo, cancellationToken);

    /// <summary>
    /// Enqueues the schedule's job immediately, even if the schedule is paused or its previous job is unfinished. Returns null if
    /// the schedule does not exist.
    /// </summary>
    public Task<EnqueuedJob?> RunScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        FindAsync(ScheduleRequest(name, "run"), "schedule_not_found", ClientJson.Default.EnqueuedJob, cancellationToken);

    private static string SchedulePath(string name) => "v1/schedules/" + Uri.EscapeDataString(name);

    /// <summary>
    /// Creates a POST request for an action on a schedule. The request has an empty JSON body, because HttpClient automatically
    /// retries a POST that has none.
    /// </summary>
    private static ApiRequest ScheduleRequest(string name, string verb) =>
        new(HttpMethod.Post, $"{SchedulePath(name)}/{verb}") { Body = new("{}"u8.ToArray()), IdempotencyKey = NewKey() };
}
