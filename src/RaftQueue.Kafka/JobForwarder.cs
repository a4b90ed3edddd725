using System.Text;
using Confluent.Kafka;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Kafka;

/// <summary>
/// A worker that publishes the jobs of a queue to a Kafka topic, and acks each job after Kafka has confirmed it. The cluster
/// leases a group's next job only after that ack, which is what orders the records of a key. A job that dies would let its
/// successors pass, so the forwarder never fails an attempt: it keeps the lease, or releases the job.
/// </summary>
internal sealed class JobForwarder : IDisposable
{
    private const int MaxConcurrentJobs = 500;
    private const double MinRetrySeconds = 5;

    /// <summary>How long Kafka may take to confirm a record before it is reported as unavailable, or a stop gives up.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly KafkaClients _kafka;
    private readonly string _topic;
    private readonly bool _drains;
    private readonly IProducer<string?, byte[]?> _producer;
    private readonly Outage _outage = new("Kafka");
    private readonly CancellationTokenSource _stop = new();
    private volatile Error? _failure;
    private long _forwarded;

    /// <summary>Creates the producer.</summary>
    /// <param name="drains">Whether to stop when no job is ready, and to fail instead of retrying a rejected record.</param>
    /// <exception cref="InvalidOperationException">A setting is unknown or has an invalid value.</exception>
    public JobForwarder(KafkaClients kafka, string topic, bool drains)
    {
        (_kafka, _topic, _drains) = (kafka, topic, drains);
        // A key's next record is not leased until this one is confirmed, so lingering would only slow the key down.
        _producer = kafka.CreateProducer(lingerMs: 0);
    }

    public void Dispose()
    {
        _producer.Dispose();
        _stop.Dispose();
    }

    /// <summary>Forwards jobs until a signal arrives. Jobs that Kafka has not confirmed by then are released.</summary>
    /// <exception cref="RaftQueueException">The cluster rejects this client.</exception>
    /// <exception cref="KafkaException">Kafka rejects this client or the topic.</exception>
    public async Task RunAsync(RaftQueueClient client, string queue, CancellationToken stop, CancellationToken abort)
    {
        var options = new WorkerOptions
        {
            Queues = [queue],
            Concurrency = MaxConcurrentJobs,
            MaxPrefetch = 0,
            StopWhenEmpty = _drains,
            SeparatesSuspects = false,
            OnError = error => Colored.WriteError($"{error.Code}: {error.Message}"),
        };
        using var giveUp = CancellationTokenSource.CreateLinkedTokenSource(abort);
        await using CancellationTokenRegistration stopping = _stop.Token.Register(() => giveUp.CancelAfter(Patience));
        await using CancellationTokenRegistration signaled = stop.Register(_stop.Cancel);
        Colored.WriteError($"forwarding the queue {queue} to the topic {_topic}.");
        await new Worker(client, options, ForwardAsync).RunAsync(_stop.Token, giveUp.Token);
        Colored.WriteError($"jobs forwarded: {Interlocked.Read(ref _forwarded)}");
        if (_failure is { } failure)
            throw new KafkaException(failure);
    }

    private static Message<string?, byte[]?> RecordOf(Job job)
    {
        // The forwarder's headers come last, because consumers read the last header of a name.
        var headers = new Headers();
        foreach ((string name, string value) in job.Headers)
            Add(name, value);
        if (!job.Headers.Keys.Contains("content-type", StringComparer.OrdinalIgnoreCase))
            Add("content-type", job.Payload is null ? job.ContentType : "application/json");
        Add("raftqueue-job-type", job.Type);
        Add("raftqueue-job-id", job.Id);
        return new Message<string?, byte[]?>
        {
            Key = job.Group,
            Value = job.Payload is { } json ? Encoding.UTF8.GetBytes(json.Text) : job.PayloadBytes,
            Headers = headers,
        };

        void Add(string name, string? value)
        {
            if (value is not null)
                headers.Add(name, Encoding.UTF8.GetBytes(value));
        }
    }

    /// <summary>Returns whether Kafka may accept other records despite this error.</summary>
    private static bool ConcernsOneRecord(Error error) =>
        error.Code
            is ErrorCode.MsgSizeTooLarge
                or ErrorCode.RecordListTooLarge
                or ErrorCode.InvalidRecord
                or ErrorCode.InvalidMsg
                or ErrorCode.Local_QueueFull;

    private async Task<JobOutcome> ForwardAsync(RunningJob running, CancellationToken cancellationToken)
    {
        try
        {
            Task delivery = _producer.ProduceAsync(_topic, RecordOf(running.Job), cancellationToken);
            try
            {
                await delivery.WaitAsync(Patience, cancellationToken);
            }
            catch (TimeoutException)
            {
                _outage.Report(_kafka.LastError ?? "no response yet");
                await delivery;
            }
        }
        catch (KafkaException exception)
        {
            return await OnRejectedAsync(running.Job, _kafka.FatalError ?? exception.Error);
        }

        _kafka.LastError = null;
        _outage.End();
        Interlocked.Increment(ref _forwarded);
        return JobOutcome.Done();
    }

    private async Task<JobOutcome> OnRejectedAsync(Job job, Error error)
    {
        string reason = $"Kafka rejected the record: {error.Reason}";
        if (_drains || !ConcernsOneRecord(error))
        {
            _failure ??= new Error(error.Code, $"topic {_topic}, job {job.Id}: {error.Reason}");
            await _stop.CancelAsync();
            return JobOutcome.Release(reason: reason);
        }

        string waiting = job.Group is null ? "" : $" The later jobs of the group {job.Group} wait for it.";
        Colored.WriteError($"Kafka rejected job {job.Id}; retrying: {error.Reason}.{waiting}");
        // A broker rejects a whole batch. The random delay separates the valid records of that batch from the invalid one.
        return JobOutcome.Release(TimeSpan.FromSeconds(MinRetrySeconds * (1 + Random.Shared.NextDouble())), reason);
    }
}
