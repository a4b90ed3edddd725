using System.Text.Json;
using static RaftQueue.Client.ApiRequest;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <inheritdoc/>
    public Task<ScheduleInfo> PutScheduleAsync<T>(
        string name,
        T payload,
        string cron,
        CancellationToken cancellationToken = default
    )
    {
        (string queue, NewJob job) = Route(payload, options: null);
        return PutScheduleAsync(name, new NewSchedule(queue) { Job = job, Cron = cron }, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<ScheduleInfo> PutScheduleAsync(string name, NewSchedule schedule, CancellationToken cancellationToken = default)
    {
        schedule = schedule with { Job = schedule.Job?.For(_options.JsonSerializerOptions) };
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(schedule, ClientJson.Relaxed.NewSchedule);
        return _api.SendAsync(
            ForSchedule(HttpMethod.Put, name, schedule.Condition) with
            {
                Body = new(body),
            },
            ClientJson.Default.ScheduleInfo,
            cancellationToken
        );
    }

    /// <inheritdoc/>
    public Task<ScheduleInfo?> GetScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        Administration.GetScheduleAsync(name, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> DeleteScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        Administration.DeleteScheduleAsync(name, condition: null, cancellationToken);
}
