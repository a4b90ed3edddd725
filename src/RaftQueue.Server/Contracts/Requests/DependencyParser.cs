using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses the dependencies of a request's jobs: <c>dependsOn</c>, <c>onDependencyFailure</c> and <c>ref</c>.</summary>
/// <param name="shards">The number of shards. An id with a higher shard refers to no job.</param>
/// <param name="hasRefs">Whether jobs may refer to earlier jobs of the same request.</param>
public sealed class DependencyParser(RequestLimits limits, RequestScratch scratch, int shards, bool hasRefs)
{
    private static readonly Fields Failures = new("die", "run");
    private static readonly string TooMany =
        $"The jobs of a request may have at most {JobLimits.MaxDependencies:N0} dependencies in total.";

    private readonly RequestErrors _errors = scratch.Errors;
    private List<Dependency>? _all; // Allocated lazily, because most requests have no dependencies.
    private Dictionary<string, int>? _refs;
    private string? _ref;
    private bool _runsAfterFailure;
    private int _first;
    private int _job;
    private int _earlierIds; // The number of job ids in the request's earlier lists.

    /// <summary>Whether a job of the current list depends on another one of it.</summary>
    public bool UsesRefs => _all?.Exists(static one => one.Slot == 0) == true;

    /// <summary>Starts another list of jobs in the same request, which has its own refs.</summary>
    public void BeginList()
    {
        _earlierIds += _all?.Count(static one => one.Slot != 0) ?? 0;
        _all?.Clear();
        _refs?.Clear();
        _job = 0;
    }

    /// <summary>Resets the per-job state. Call this before reading each job.</summary>
    public void Begin()
    {
        _first = _all?.Count ?? 0;
        _ref = null;
        _runsAfterFailure = false;
    }

    /// <summary>Reads a job's <c>dependsOn</c>, <c>onDependencyFailure</c> or <c>ref</c> member.</summary>
    public void ReadField(scoped ref ValueReader reader, string name)
    {
        switch (name)
        {
            case "dependsOn":
                ReadJobs(ref reader, name);
                break;
            case "onDependencyFailure":
                _runsAfterFailure = ReadPolicy(ref reader, name) ?? false;
                break;
            default:
                ReadRef(ref reader, name);
                break;
        }
    }

    /// <summary>
    /// Completes a job and returns its encoded <see cref="DependencyList"/>, or an empty span if it has none. The span is valid
    /// until the next job begins.
    /// </summary>
    public ReadOnlySpan<byte> Finish()
    {
        if (_ref is not null)
            (_refs ??= new Dictionary<string, int>(StringComparer.Ordinal)).TryAdd(_ref, _job);
        _job++;
        if (_all is null || _all.Count == _first)
            return default;
        scratch.Dependencies.Clear();
        var writer = new MessagePackWriter(scratch.Dependencies);
        DependencyList.WriteStart(writer, _all.Count - _first, _runsAfterFailure);
        for (int i = _first; i < _all.Count; i++)
            _all[i].Write(writer);
        return scratch.Dependencies.WrittenSpan;
    }

    /// <summary>Returns the encoded dependencies of a release, whose refs name jobs of the list that has been read.</summary>
    public ReadOnlySpan<byte> FinishWait(List<byte[]> jobs, bool runsAfterFailure)
    {
        Begin();
        _runsAfterFailure = runsAfterFailure;
        _errors.Enter("dependsOn");
        bool fits = jobs.TrueForAll(text => TryAdd(text));
        _errors.Leave();
        if (!fits)
            _errors.Add("dependsOn", TooMany);
        return Finish();
    }

    /// <summary>
    /// Reads an <c>onDependencyFailure</c> member, and returns whether it is <c>run</c>, or null if it is null.
    /// </summary>
    public bool? ReadPolicy(scoped ref ValueReader reader, string name) =>
        FieldReading.Choice(ref reader, _errors, name, Failures) is { } choice ? choice == 1 : null;

    private void ReadRef(scoped ref ValueReader reader, string name)
    {
        if (!hasRefs)
        {
            if (!reader.TryTakeNull())
                FieldReading.Reject(ref reader, _errors, name, "A ref is only allowed for the jobs of a batch or of then.");
            return;
        }

        ReadOnlySpan<byte> text = FieldReading.String(ref reader, _errors, name, limits.KeyBytes);
        if (text.IsEmpty)
            return;
        _ref = Encoding.UTF8.GetString(text);
        if (_refs?.ContainsKey(_ref) == true)
            _errors.Add(name, "An earlier job in this list has the same ref.");
    }

    private void ReadJobs(scoped ref ValueReader reader, string name)
    {
        if (
            reader.TryTakeNull()
            || !ArrayItems.TryOpen(ref reader, _errors, name, 0, JobLimits.MaxDependencies, out ArrayItems items)
        )
            return;
        bool isFull = false;
        while (items.Next(ref reader))
        {
            if (!reader.TryTakeString(out ReadOnlySpan<byte> text))
                FieldReading.Reject(ref reader, _errors, null, "Must be a job id as a string.");
            else
                isFull |= !TryAdd(text);
        }

        if (isFull)
            _errors.Add(name, TooMany);
    }

    /// <summary>
    /// Adds a dependency, and returns false if there are too many. The refs of earlier lists do not count, so that a worker can
    /// report several jobs that fan out in one request.
    /// </summary>
    private bool TryAdd(ReadOnlySpan<byte> text)
    {
        if (Find(text) is not { } job)
            return true;
        if ((_all ??= []).Count + (job.Slot == 0 ? 0 : _earlierIds) >= JobLimits.MaxDependencies)
            return false;
        _all.Add(job);
        return true;
    }

    /// <summary>Resolves a job id or ref. If it refers to no job, records an error and returns null.</summary>
    private Dependency? Find(ReadOnlySpan<byte> text)
    {
        if (text is [(byte)'#', ..])
        {
            if (_refs is not null && _refs.TryGetValue(Encoding.UTF8.GetString(text[1..]), out int earlier))
                return new Dependency { EarlierJob = earlier };
            _errors.Add(
                hasRefs
                    ? $"No earlier job in this list has the ref {Fields.ForDisplay(text[1..])}."
                    : "Must be a job id. Refs are only allowed between jobs in the same batch."
            );
            return null;
        }

        if (JobId.TryParse(text, out JobId id) && id.Slot != 0 && id.Shard.Value < shards)
            return new Dependency
            {
                Sequence = id.Sequence,
                Slot = id.Slot,
                Shard = id.Shard.Value,
            };
        _errors.Add(ProblemCode.JobNotFound, null, $"Job {Fields.ForDisplay(text)} does not exist.");
        return null;
    }
}
