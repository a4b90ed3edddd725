using System.Text;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;

namespace RaftQueue.Faktory;

/// <summary>
/// Serves Faktory workers and producers using version 2 of the Faktory protocol. Their jobs are ordinary RaftQueue jobs.
/// Thread-safe.
/// </summary>
/// <param name="requests">Submits requests to the local node.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="limits">The size limits for clients.</param>
/// <param name="password">The password, or null if none is required.</param>
/// <param name="stopping">Signaled when the node is stopping, which disconnects idle clients.</param>
public sealed class FaktoryFrontEnd(
    RetryingRequests requests,
    IClock clock,
    FaktoryLimits limits,
    FaktoryPassword? password,
    CancellationToken stopping
) : IDisposable
{
    private readonly long _startedAt = clock.MonotonicMicroseconds;
    private long _connections;
    private long _commands;

    internal RetryingRequests Requests => requests;

    internal FaktoryLimits Limits => limits;

    internal FaktoryPassword? Password => password;

    internal CancellationToken Stopping => stopping;

    internal LeasedJobs Leased { get; } = new(requests);

    internal long UptimeSeconds => (clock.MonotonicMicroseconds - _startedAt) / 1_000_000;

    internal long Connections => Interlocked.Read(ref _connections);

    internal long Commands => Interlocked.Read(ref _commands);

    public void Dispose() => Leased.Dispose();

    /// <summary>
    /// Serves one client until it disconnects or violates the protocol, or the node stops. Throws an <see cref="IOException"/> or
    /// a <see cref="TimeoutException"/> if the connection fails or the client stops reading, in which case the caller must close
    /// it immediately. Any other exception is a bug.
    /// </summary>
    public async Task ServeAsync(IFaktoryConnection client)
    {
        Interlocked.Increment(ref _connections);
        try
        {
            await new Session(this, client).RunAsync();
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested || client.Closed.IsCancellationRequested)
        {
            // The node is stopping or the client disconnected, so there is nothing to report.
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }

    internal void CountCommand() => Interlocked.Increment(ref _commands);

    /// <summary>
    /// Acks, nacks or extends a lease. <paramref name="error"/> and <paramref name="isDead"/> apply to a nack, and
    /// <paramref name="leaseMs"/> is the new duration for an extend.
    /// </summary>
    internal async Task<LeaseVerbResult> FinishAsync(
        Caller caller,
        LeaseVerb verb,
        LeaseToken token,
        byte[]? error = null,
        long? leaseMs = null,
        bool isDead = false
    )
    {
        byte[] text = Encoding.ASCII.GetBytes(token.ToString());
        return (await requests.FinishAsync(caller, MakeBatch, CancellationToken.None))[0];

        LeaseVerbBatch MakeBatch()
        {
            var batch = new LeaseVerbBatch(verb, requests.Services.ShardCount, key: null);
            batch.Add(
                text,
                new LeaseUpdate
                {
                    Error = error,
                    LeaseMs = leaseMs,
                    Dead = isDead,
                }
            );
            return batch;
        }
    }
}
