using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Parses <c>then</c>, the jobs that are enqueued atomically when a lease ends, and the <c>dependsOn</c> of a release, which can
/// refer to them.
/// </summary>
internal sealed class FollowUpParser : IDisposable
{
    private static readonly Fields Names = new(["queue", .. JobParser.Members]);

    private readonly RequestLimits _limits;

    // Follow-up jobs are parsed into separate buffers, because the request's buffers may still hold the payload of the job that
    // is being finished.
    private readonly RequestScratch _scratch = new();
    private readonly JobParser _jobs;
    private readonly DependencyParser _dependencies;
    private readonly List<byte[]> _awaited = []; // Resolved last, because dependsOn can precede then.
    private bool? _runsAfterFailure;

    public FollowUpParser(RequestLimits limits, int shards)
    {
        _limits = limits;
        _dependencies = new DependencyParser(limits, _scratch, shards, hasRefs: true);
        _jobs = new JobParser(limits, _scratch, default, _dependencies);
    }

    /// <summary>The validation errors of the current item.</summary>
    public RequestErrors Errors => _scratch.Errors;

    /// <summary>Resets the parser. Call this before each item but the first.</summary>
    public void Begin()
    {
        Errors.Clear();
        _dependencies.BeginList();
        _awaited.Clear();
        _runsAfterFailure = null;
    }

    /// <summary>
    /// Reads the reader's current value and returns the encoded list (see <see cref="FollowUp"/>), or an empty span if there are
    /// no jobs. The span is valid until the next call.
    /// </summary>
    public ReadOnlySpan<byte> Read(scoped ref ValueReader reader)
    {
        _scratch.Command.Clear();
        if (reader.TryTakeNull() || !ArrayItems.TryOpen(ref reader, Errors, "then", 0, _limits.BatchJobs, out ArrayItems items))
            return default;
        new MessagePackWriter(_scratch.Command).WriteArrayHeader(ushort.MaxValue);
        while (items.Next(ref reader))
            ReadOne(ref reader);
        MessagePackPatching.SetCount(_scratch.Command, 0, items.Count);
        return items.Count == 0 ? default : _scratch.Command.WrittenSpan;
    }

    /// <summary>Reads the <c>dependsOn</c> or <c>onDependencyFailure</c> of a release.</summary>
    public void ReadWaitField(scoped ref ValueReader reader, string name)
    {
        if (name == "onDependencyFailure")
        {
            _runsAfterFailure = _dependencies.ReadPolicy(ref reader, name);
            return;
        }

        if (
            reader.TryTakeNull()
            || !ArrayItems.TryOpen(ref reader, Errors, name, 0, JobLimits.MaxDependencies, out ArrayItems items)
        )
            return;
        while (items.Next(ref reader))
        {
            if (reader.TryTakeString(out ReadOnlySpan<byte> text))
                _awaited.Add(text.ToArray());
            else
                FieldReading.Reject(ref reader, Errors, null, "Must be a job id or \"#ref\" as a string.");
        }
    }

    /// <summary>
    /// Completes an item, and returns the <see cref="DependencyList"/> that it waits for, or an empty span if there is none. The
    /// span is valid until the next item begins.
    /// </summary>
    public ReadOnlySpan<byte> Finish()
    {
        if (_awaited.Count > 0)
            return _dependencies.FinishWait(_awaited, _runsAfterFailure ?? false);
        if (_runsAfterFailure is not null)
            Errors.Add("onDependencyFailure", "Is only allowed with dependsOn.");
        return default;
    }

    public void Dispose() => _scratch.Dispose();

    private void ReadOne(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, Errors, null, out ObjectMembers members))
            return;
        ReadOnlySpan<byte> queue = default;
        bool hasQueue = false;
        var job = new JobSpec();
        _jobs.Begin();
        while (members.Next(ref reader, out string name))
        {
            hasQueue |= name == "queue" && reader.Kind != ValueKind.Null;
            if (name != "queue")
                _jobs.ReadField(ref reader, ref job, name);
            else if (FieldReading.TryTakeText(ref reader, Errors, name, out queue) && !QueueName.IsValid(queue))
                Errors.Add(name, LeaseRequest.NameRule);
        }

        if (!hasQueue)
            Errors.Add("queue", "This field is required.");
        _jobs.Finish(ref job);
        if (Errors.Any)
            return;
        var writer = new MessagePackWriter(_scratch.Command);
        FollowUp.WriteStart(writer, queue);
        job.Write(writer);
    }
}
