using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses <c>then</c>: the jobs, each with its queue, that are enqueued atomically when another job finishes.</summary>
internal sealed class FollowUpParser : IDisposable
{
    private static readonly Fields Names = new(["queue", .. JobParser.Members]);

    private readonly RequestLimits _limits;

    // Follow-up jobs are parsed into separate buffers, because the request's buffers may still hold the payload of the job that
    // is being finished.
    private readonly RequestScratch _scratch = new();
    private readonly JobParser _jobs;

    public FollowUpParser(RequestLimits limits, int shards)
    {
        _limits = limits;
        _jobs = new JobParser(limits, _scratch, default, new DependencyParser(limits, _scratch, shards, hasRefs: false));
    }

    /// <summary>The validation errors found by the last call to <see cref="Read"/>.</summary>
    public RequestErrors Errors => _scratch.Errors;

    /// <summary>
    /// Reads the reader's current value and returns the encoded list (see <see cref="FollowUp"/>), or an empty span if there are
    /// no jobs. The span is valid until the next call.
    /// </summary>
    public ReadOnlySpan<byte> Read(scoped ref ValueReader reader)
    {
        Errors.Clear();
        _scratch.Command.Clear();
        if (reader.TryTakeNull() || !ArrayItems.TryOpen(ref reader, Errors, "then", 0, _limits.BatchJobs, out ArrayItems items))
            return default;
        new MessagePackWriter(_scratch.Command).WriteArrayHeader(ushort.MaxValue);
        while (items.Next(ref reader))
            ReadOne(ref reader);
        MessagePackPatching.SetCount(_scratch.Command, 0, items.Count);
        return items.Count == 0 ? default : _scratch.Command.WrittenSpan;
    }

    public void Dispose() => _scratch.Dispose();

    private void ReadOne(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, Errors, null, out ObjectMembers members))
            return;
        ReadOnlySpan<byte> queue = default;
        var job = new JobSpec();
        _jobs.Begin();
        while (members.Next(ref reader, out string name))
        {
            if (name != "queue")
                _jobs.ReadField(ref reader, ref job, name);
            else if (FieldReading.TryTakeText(ref reader, Errors, name, out queue) && !QueueName.IsValid(queue))
                Errors.Add(name, LeaseRequest.NameRule);
        }

        if (!members.Has("queue"u8))
            Errors.Add("queue", "This field is required.");
        _jobs.Finish(ref job, members);
        if (Errors.Any)
            return;
        var writer = new MessagePackWriter(_scratch.Command);
        FollowUp.WriteStart(writer, queue);
        job.Write(writer);
    }
}
