using System.Text.Json;
using static RaftQueue.Client.ApiRequest;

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

    /// <summary>Deletes a schedule, but not the jobs that it created. Returns false if the schedule does not exist.</summary>
    public Task<bool> DeleteScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        _api.DeleteAsync(SchedulePath(name), "schedule_not_found", cancellationToken);
}
