using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A batch with deduplication keys has the effect of the same batch without its repeated jobs.</summary>
/// <param name="resultOf">Returns the effect of the request with an idempotency key, if that key has not expired.</param>
internal sealed class ModelDeduplication(
    JobModel model,
    SortedSet<(long Time, int Kind, ulong Sequence, Int128 Key)> timers,
    Func<Int128, ModelEffect?> resultOf
)
{
    public const int KeyEnds = 11;

    private readonly Dictionary<(string Queue, string Key), (ModelJob Job, JobState State, long Until)> _first = [];
    private long _timerCount;

    /// <summary>Enqueues the jobs that are not repeated with <paramref name="enqueue"/>, and returns the rows of all.</summary>
    public (ResultCode Code, List<string> Rows) Enqueue(
        string queue,
        IReadOnlyList<PlainJob> jobs,
        Func<IReadOnlyList<PlainJob>, (ResultCode Code, List<string> Rows)> enqueue
    )
    {
        if (!model.Gates.HasDeduplicationKeys || jobs.All(job => job.DeduplicationKey is null))
            return enqueue(jobs);
        (ModelJob Job, JobState State)?[] earlier = [.. jobs.Select(job => Find(queue, job))];
        List<int> fresh = [];
        foreach ((int i, PlainJob job) in jobs.Index())
        {
            string? key = job.DeduplicationKey;
            if (earlier[i] is null && (key is null || !fresh.Exists(other => jobs[other].DeduplicationKey == key)))
                fresh.Add(i);
        }

        (ResultCode code, List<string> rows) = fresh.Count == 0 ? (ResultCode.Ok, []) : enqueue(fresh.ConvertAll(i => jobs[i]));
        if (code != ResultCode.Ok)
            return (code, rows.ConvertAll(row => WithOriginalIndex(row, fresh)));
        ModelEffect effect = model.Last;
        foreach ((int i, PlainJob job) in jobs.Index())
        {
            if (fresh.Contains(i))
            {
                Store(queue, job.DeduplicationKey, effect.Enqueued[i].Job, effect.States[i]);
                continue;
            }

            (ModelJob first, JobState state) = earlier[i] ?? Stored(queue, job.DeduplicationKey!)!.Value;
            model.Coverage.Add(
                $"repetitions {(earlier[i] is null ? "in one batch" : first.IsRemoved ? "of a removed job" : "of a stored job")}"
            );
            rows.Insert(i, ResultText.Enqueued(first.Sequence, state, created: false, replaced: null));
            effect.Enqueued.Insert(i, (first, false, null));
            effect.States.Insert(i, state);
        }

        return (code, rows);
    }

    /// <summary>Fires the timer of a key, which until then has kept its queue from being removed.</summary>
    public void End((long Time, int Kind, ulong Sequence, Int128 Key) timer)
    {
        timers.Remove(timer);
        model.JobAt(timer.Sequence).Queue.DeduplicationKeys--;
        model.Coverage.Add("deduplication keys that expired");
    }

    private static string WithOriginalIndex(string rejection, List<int> fresh)
    {
        string[] parts = rejection.Split(' ', 2);
        return $"{fresh[int.Parse(parts[0], CultureInfo.InvariantCulture)]} {parts[1]}";
    }

    private void Store(string queue, string? key, ModelJob job, JobState state)
    {
        if (key is null)
            return;
        long until = model.Now + (long)TimeSpan.FromDays(7).TotalMilliseconds;
        _first[(queue, key)] = (job, state, until);
        job.Queue.DeduplicationKeys++;
        timers.Add((until, KeyEnds, job.Sequence, ++_timerCount));
    }

    private (ModelJob Job, JobState State)? Stored(string queue, string key) =>
        _first.TryGetValue((queue, key), out var first) && first.Until > model.Now ? (first.Job, first.State) : null;

    private (ModelJob Job, JobState State)? Find(string queue, PlainJob job)
    {
        if (job.DeduplicationKey is not { } key)
            return null;
        if (Stored(queue, key) is { } stored)
            return stored;
        if (job.FormerRequest is not { } request)
            return null;
        if (model.Queue(queue)?.JobsWith(key).FirstOrDefault(one => one.HoldsKey) is { } holder && holder.WindowEnd > model.Now)
        {
            model.Coverage.Add("repetitions of a unique key");
            return (holder, holder.State);
        }

        if (resultOf(request) is not { States: [var state] } effect)
            return null;
        model.Coverage.Add("repetitions of a request");
        return (effect.Enqueued[0].Job, state);
    }
}
