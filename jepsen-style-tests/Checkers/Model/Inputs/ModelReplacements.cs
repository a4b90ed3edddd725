using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Decides which replacements in a list of new jobs the waiting holders of their keys can accept.</summary>
/// <param name="keyOf">Returns a job's unique key, or null if it has none.</param>
/// <param name="holderOf">Returns the stored job that holds a key in a queue.</param>
internal sealed class ModelReplacements(
    ShardId shard,
    Func<ModelFollowUp, ModelKey?> keyOf,
    Func<string, ModelKey, ModelJob?> holderOf,
    ModelLines lines
)
{
    public const string Error = "unique_conflict: this job cannot replace the job that holds its key";
    public const string MessagesError = "unique_conflict: the job that holds this job's key has messages";

    private readonly List<Holder?> _earlier = [];

    /// <summary>Returns the dependencies that a replacement adds to a job, or null if they cannot be added.</summary>
    public static List<JobId>? AddedBy(PlainJob replacement, List<JobId> ids, ModelJob job) =>
        job.IsExternal && ids.Count > 0 ? null : Holder.Of(job).Add(ids, replacement.RunsAfterFailure, isAwaited: false);

    /// <summary>Returns the position of each replacement that must be rejected, and the holder if it exists already.</summary>
    /// <param name="jobs">The list, with null in place of a job for another shard.</param>
    /// <param name="held">The dependencies that count as awaited before the first job is enqueued.</param>
    public IEnumerable<(int Position, ModelJob? Holder)> Conflicts(List<ModelFollowUp?> jobs, IEnumerable<Dependency> held)
    {
        if (
            !jobs.Exists(one => one?.Job is { OnConflict: ConflictChoice.Replace } job && (job.DependsOn.Count > 0 || !Runs(job)))
        )
            yield break;
        HashSet<JobId> awaited = [.. held.Where(one => one.Slot != 0).Select(IdOf)];
        var holders = new Dictionary<(string, string, string?), Holder>();
        foreach ((int position, ModelFollowUp? one) in jobs.Index())
        {
            _earlier.Add(null);
            if (one is null)
                continue;
            (string queue, PlainJob job) = one;
            ModelKey? key = keyOf(one);
            Holder? holder = null;
            if (
                key is not null
                && !holders.TryGetValue((queue, key.Text, key.Type), out holder)
                && holderOf(queue, key) is { } stored
            )
                holder = holders[(queue, key.Text, key.Type)] = Holder.Of(stored);
            if (holder?.Job is { } running && lines.Succeeds(job, running))
                holder = null;
            Holder target = _earlier[^1] = holder ?? new Holder(new JobId(0, shard, position + 1), Runs(job), null, []);
            if (key is not null && (job is { Key: not null, Until: UniqueUntil.Window } ? job.WindowMs > 0 : !job.IsDead))
                holders[(queue, key.Text, key.Type)] = target;
            if (!target.IsWaiting || (holder is not null && job.OnConflict != ConflictChoice.Replace))
                continue;
            if (
                Runs(job)
                && target.Add([.. job.DependsOn.Select(IdOf)], job.RunsAfterFailure, awaited.Contains(target.Id)) is { } added
            )
                awaited.UnionWith(added);
            else
                yield return (position, target.Job);
        }
    }

    private static bool Runs(PlainJob job) => !job.IsExternal && !job.IsDead;

    private JobId IdOf(Dependency one) =>
        one.Slot == 0 ? _earlier[one.EarlierJob]!.Id
        : one.Shard < 0 || one.Shard == shard.Value ? new JobId(one.Sequence, shard, 0)
        : new JobId(one.Sequence, new ShardId((ushort)one.Shard), one.Slot);

    private sealed record Holder(JobId Id, bool IsWaiting, ModelJob? Job, List<JobId> Dependencies)
    {
        private bool _runsAfterFailure = Job?.RunsAfterFailure ?? false;

        public static Holder Of(ModelJob job)
        {
            List<ModelDependency> original = job.Waits.Count == 0 ? job.Dependencies : job.Dependencies[..job.Waits[0].First];
            return new(new JobId(job.Sequence, job.Shard, 0), job.WaitsToRun, job, original.ConvertAll(one => one.Id));
        }

        public List<JobId>? Add(List<JobId> ids, bool runsAfterFailure, bool isAwaited)
        {
            if (ids.Count > 0 && Dependencies.Count > 0 && _runsAfterFailure != runsAfterFailure)
                return null;
            List<JobId> added = ids.FindAll(id => !Dependencies.Contains(id));
            if (added.Count == 0)
                return added;
            bool mayFormCycle = isAwaited || Job is { HasDependents: true } || added.Contains(Id);
            bool hasRun = Job is { Attempt: > 0 } or { Waits.Count: > 0 };
            if (mayFormCycle || hasRun || Dependencies.Count + added.Count > JobLimits.MaxDependencies)
                return null;
            Dependencies.AddRange(added);
            _runsAfterFailure = runsAfterFailure;
            return added;
        }
    }
}
