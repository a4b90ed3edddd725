using System.Security.Cryptography;
using System.Text;

namespace RaftQueue.Client;

/// <summary>Creates a run's external jobs, and ensures that each represents its own event. Thread-safe.</summary>
internal sealed class RunEvents(ResumableRun run)
{
    private const int MaxKeyBytes = 256;

    /// <summary>How long a completed external job is kept, so that an event that precedes the wait is not forgotten.</summary>
    private static readonly TimeSpan DefaultKeep = TimeSpan.FromDays(14);

    private readonly List<KeyUse> _usedKeys = [];

    public async Task<string> CreateAsync(string name, TimeSpan? timeout, NewJob options, bool isShared)
    {
        run.RequireCluster();
        if (isShared && options.Unique is null)
            throw run.Reject($"The shared external job \"{name}\" needs a unique key. Set Unique in its options.");
        if (!isShared && options.Unique?.OnConflict == UniqueConflict.Replace)
        {
            throw run.Reject(
                $"The external job \"{name}\" uses UniqueConflict.Replace, which could change another job's event. Remove "
                    + "that option, or pass shared: true."
            );
        }

        timeout ??= options.ExpireAfter;
        NewJob job = options with
        {
            Queue = null,
            External = true,
            Parent = isShared ? null : run.Job.Id,
            ParentRevision = isShared ? null : run.Job.Revision,
            ExpireAfter = timeout == Timeout.InfiniteTimeSpan ? null : timeout,
            Keep = options.Keep ?? DefaultKeep,
            Unique = options.Unique ?? new UniqueOptions(DefaultKey(name)),
        };
        var use = new KeyUse(name, run.QueueOf(options), job.Unique.Key);
        Reserve(use);
        try
        {
            return use.Id = await run.StepAsync(name, _ => EnqueueAsync(use, job, timeout), ClientJson.Default.String)
                .ConfigureAwait(false);
        }
        catch
        {
            lock (run.Lock)
                _usedKeys.Remove(use);
            throw;
        }
    }

    /// <summary>Frees the key of an event that has timed out, because no sender can repeat its completion.</summary>
    public void OnOutcome(JobDependency outcome)
    {
        lock (run.Lock)
            _usedKeys.RemoveAll(use => use.Id == outcome.Id && outcome.Reason == "expired");
    }

    private void Reserve(KeyUse use)
    {
        lock (run.Lock)
        {
            // A name that is no longer used belongs to an earlier call of the handler.
            _usedKeys.RemoveAll(each => each.Id is not null && !run.Names.IsUsed(Keys.Step(each.Name)));
            if (_usedKeys.Find(each => (each.Queue, each.Key) == (use.Queue, use.Key) && each.Name != use.Name) is { } first)
            {
                run.ThrowIfDecided();
                throw run.Reject(
                    $"The external jobs \"{first.Name}\" and \"{use.Name}\" have the same unique key, so a repeated request "
                        + "would complete both. Add the event's name to the key."
                );
            }

            _usedKeys.Add(use);
        }
    }

    private async Task<string> EnqueueAsync(KeyUse use, NewJob job, TimeSpan? timeout)
    {
        if (timeout is null)
        {
            run.Log.Warn(
                "event_without_timeout",
                $"creates the event \"{use.Name}\" without a timeout, so the wait may never end. Task.Delay and cancellation "
                    + "tokens do not limit it. Pass a timeout, or Timeout.InfiniteTimeSpan if the event needs none of its own."
            );
        }

        EnqueuedJob enqueued;
        try
        {
            // An idempotency key prevents batching, whose response does not describe the holder of a key.
            enqueued = await run
                .Client.EnqueueJobAsync(use.Queue, job, Guid.NewGuid().ToString("N"), wait: null, run.HandlerToken)
                .ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (OutcomeActions.IsPermanent(exception))
        {
            throw run.Reject($"The external job \"{use.Name}\" was rejected: {exception.Message}", exception);
        }

        string holder = $"Job {enqueued.Id} holds the unique key of the external job \"{use.Name}\"";
        if (enqueued is { Duplicate: true, External: false })
            throw run.Reject($"{holder}, but is not external. Use another key or queue.");
        if (enqueued.Duplicate && job.Parent is not null && enqueued.Parent != job.Parent)
        {
            throw run.Reject(
                $"{holder}, but this job did not create it. If it is obsolete, run `raftqueue job cancel {enqueued.Id}` and "
                    + "retry this job. To let several jobs wait for one event, pass shared: true."
            );
        }

        return enqueued.Id;
    }

    /// <summary>Without a key, the external jobs of different jobs would share the one that a queue's UniqueBy derives.</summary>
    private string DefaultKey(string name)
    {
        string prefix = $"{run.Job.Id}:{run.Job.Runs}:";
        return Encoding.UTF8.GetByteCount(prefix + name) <= MaxKeyBytes
            ? prefix + name
            : prefix + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
    }

    private sealed record KeyUse(string Name, string Queue, string Key)
    {
        public string? Id { get; set; }
    }
}
