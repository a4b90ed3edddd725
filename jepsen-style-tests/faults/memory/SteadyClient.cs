using RaftQueue.Client;
using RaftQueue.Client.Leases;

namespace RaftQueue.Memory;

/// <summary>A well-behaved client of one node that remembers what was confirmed.</summary>
internal sealed class SteadyClient(Uri server)
{
    private readonly RaftQueueClient _client = new(server);
    private readonly Dictionary<string, JobState> _states = new(StringComparer.Ordinal);

    public int Confirmed => _states.Count;

    public int Acks => _states.Values.Count(state => state == JobState.Succeeded);

    /// <summary>Repeatedly enqueues one job that stays queued, and enqueues, leases and acks another.</summary>
    /// <exception cref="RaftQueueException">A call failed.</exception>
    public async Task WorkAsync(TimeSpan duration)
    {
        string queue = $"steady-{server.Port}";
        using var end = new CancellationTokenSource(duration);
        do
        {
            _states[(await _client.EnqueueAsync("kept", new NewJob())).Id] = JobState.Ready;
            await _client.EnqueueAsync(queue, new NewJob());
            foreach (JobInfo job in await _client.Leases.LeaseAsync(new LeaseRequest([queue])))
            {
                if ((await _client.Leases.AckAsync(job.Lease!.Token!)).Status == LeaseStatus.Ok)
                    _states[job.Id] = JobState.Succeeded;
            }
        } while (!end.IsCancellationRequested || Confirmed < 40);
    }

    /// <summary>
    /// Returns the number of confirmed jobs that are missing or not in the state in which this client left them.
    /// </summary>
    public async Task<int> CountMissingAsync()
    {
        int missing = 0;
        foreach ((string id, JobState state) in _states)
        {
            if ((await _client.GetJobAsync(id))?.State != state)
                missing++;
        }

        return missing;
    }
}
