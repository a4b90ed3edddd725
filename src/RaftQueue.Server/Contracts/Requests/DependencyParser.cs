using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses the dependencies of a request's jobs: <c>dependsOn</c>, <c>onDependencyFailure</c> and <c>ref</c>.</summary>
/// <param name="shards">The number of shards. An id with a higher shard refers to no job.</param>
/// <param name="hasRefs">Whether jobs may refer to earlier jobs of the same request.</param>
public sealed class DependencyParser(RequestLimits limits, RequestScratch scratch, int shards, bool hasRefs)
{
    private static readonly Fields Failures = new("die", "run");

    private readonly RequestErrors _errors = scratch.Errors;
    private List<Dependency>? _all; // Allocated lazily, because most requests have no dependencies.
    private Dictionary<string, int>? _refs;
    private string? _ref;
    private bool _runsAfterFailure;
    private int _first;
    private int _job;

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
                _runsAfterFailure = FieldReading.Choice(ref reader, _errors, name, Failures) == 1;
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

    private void ReadRef(scoped ref ValueReader reader, string name)
    {
        if (!hasRefs)
        {
            if (!reader.TryTakeNull())
                FieldReading.Refuse(ref reader, _errors, name, "A ref is only allowed for jobs that are enqueued in a batch.");
            return;
        }

        ReadOnlySpan<byte> text = FieldReading.String(ref reader, _errors, name, limits.KeyBytes);
        if (text.IsEmpty)
            return;
        _ref = Encoding.UTF8.GetString(text);
        if (_refs?.ContainsKey(_ref) == true)
            _errors.Add(name, "An earlier job in this batch has the same ref.");
    }

    private void ReadJobs(scoped ref ValueReader reader, string name)
    {
        if (
            reader.TryTakeNull()
            || !ArrayItems.TryOpen(ref reader, _errors, name, 0, JobLimits.MaxDependencies, out ArrayItems items)
        )
            return;
        _all ??= [];
        bool isFull = false;
        while (items.Next(ref reader))
        {
            if (!reader.TryTakeString(out ReadOnlySpan<byte> text))
            {
                FieldReading.Refuse(ref reader, _errors, null, "Must be a job id as a string.");
            }
            else if (Find(text) is { } job)
            {
                isFull |= _all.Count == JobLimits.MaxDependencies;
                if (!isFull)
                    _all.Add(job);
            }
        }

        if (isFull)
            _errors.Add(name, $"The jobs of a request may have at most {JobLimits.MaxDependencies:N0} dependencies in total.");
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
                    ? $"No earlier job in this batch has the ref {Fields.ForDisplay(text[1..])}."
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
