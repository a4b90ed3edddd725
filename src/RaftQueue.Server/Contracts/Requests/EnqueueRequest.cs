using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses the body of an enqueue request directly into its command body.</summary>
/// <param name="queue">A valid queue name.</param>
/// <param name="key">The request's idempotency key.</param>
/// <param name="traceParent">The request's trace context, or empty.</param>
/// <param name="missing">
/// Jobs in other shards that are known not to exist. A dependency on one causes the command to be rejected.
/// </param>
public sealed class EnqueueRequest(
    RequestLimits limits,
    RequestScratch scratch,
    byte[] queue,
    IdempotencyKey? key,
    ReadOnlyMemory<byte> traceParent,
    IReadOnlySet<JobId>? missing = null
) : BodyRequest
{
    private readonly RequestErrors _errors = scratch.Errors;
    private readonly JobParser _parser = new(
        limits,
        scratch,
        traceParent,
        new DependencyParser(limits, scratch, ushort.MaxValue + 1, hasRefs: true, missing)
    );

    /// <summary>
    /// Whether the body is a single job rather than a batch. The response contains the entire job for a single job, and one short
    /// row per job for a batch.
    /// </summary>
    public bool IsSingle { get; private set; } = true;

    /// <summary>The jobs' dependencies, each with the index of the dependent job. Their existence is not checked here.</summary>
    public IReadOnlyList<(int Job, Dependency On)> Dependencies => _parser.Dependencies!.All;

    /// <summary>Parses the request and writes the command body to <see cref="RequestScratch.Command"/>.</summary>
    public override void Read(scoped ref ValueReader reader)
    {
        scratch.Command.Clear();
        scratch.Command.Reserve(scratch.Body.Length); // the command is about as large as the body
        if (!JobParser.Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        var job = new JobSpec();
        _parser.Begin();
        while (members.Next(ref reader, out string name))
        {
            if (name == "jobs")
                ReadBatch(ref reader, name);
            else
                _parser.ReadField(ref reader, ref job, name);
        }

        if (IsSingle)
        {
            _parser.Finish(ref job, members);
            if (!_errors.Any)
                job.Write(Start(jobCount: 1));
        }
        else if (members.Count > 1)
        {
            _errors.Add("jobs", "A batch must have only this field. Put job fields inside each job.");
        }
    }

    private MessagePackWriter Start(int jobCount)
    {
        var writer = new MessagePackWriter(scratch.Command);
        EnqueueCommand.WriteStart(writer, key is null ? default : key.Envelope, queue, IsSingle, jobCount);
        return writer;
    }

    private void ReadBatch(scoped ref ValueReader reader, string name)
    {
        IsSingle = false;
        if (!ArrayItems.TryOpen(ref reader, _errors, name, 1, limits.BatchJobs, out ArrayItems jobs))
            return;
        MessagePackWriter writer = Start(ushort.MaxValue);
        int header = scratch.Command.Length - MessagePackPatching.HeaderBytes;
        while (jobs.Next(ref reader))
        {
            var job = new JobSpec();
            _parser.Read(ref reader, ref job);
            if (!_errors.Any)
                job.Write(writer);
        }

        MessagePackPatching.SetCount(scratch.Command, header, jobs.Count);
    }
}
