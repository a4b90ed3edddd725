using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses the body of an enqueue request directly into its command body.</summary>
/// <param name="queue">A valid queue name.</param>
/// <param name="key">The request's idempotency key.</param>
/// <param name="traceParent">The request's trace context, or empty.</param>
public sealed class EnqueueRequest(
    RequestLimits limits,
    RequestScratch scratch,
    byte[] queue,
    IdempotencyKey? key,
    ReadOnlyMemory<byte> traceParent
) : BodyRequest
{
    private readonly RequestErrors _errors = scratch.Errors;
    private readonly JobParser _parser = new(
        limits,
        scratch,
        traceParent,
        new DependencyParser(limits, scratch, ushort.MaxValue + 1, hasRefs: true)
    );

    /// <summary>
    /// Whether the body is a single job rather than a batch. The response contains the entire job for a single job, and one short
    /// row per job for a batch.
    /// </summary>
    public bool IsSingle { get; private set; } = true;

    /// <summary>Relates the request's keys to those of other outbox relays. Without it, no key is related.</summary>
    public OutboxKeys? Outbox { get; init; }

    /// <summary>Whether the client gave any job a deduplication key.</summary>
    public bool HasDeduplicationKeys { get; private set; }

    /// <summary>The parsed jobs. They are complete only if the body is valid.</summary>
    public NewJobs? Jobs { get; private set; }

    /// <summary>Parses the request and writes the command body to <see cref="RequestScratch.Command"/>.</summary>
    public override TextExemptions TextExemptions => new("/error", "/jobs/*/error");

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
            _parser.Finish(ref job);
            if (_errors.Any)
                return;
            var builder = new EnqueueBuilder(scratch.Command, queue, key, isSingle: true);
            builder.Add(job);
            Jobs = builder.Finish();
        }
        else if (members.Count > 1)
        {
            _errors.Add("jobs", "A batch must have only this field. Put job fields inside each job.");
        }
    }

    private void ReadBatch(scoped ref ValueReader reader, string name)
    {
        IsSingle = false;
        if (!ArrayItems.TryOpen(ref reader, _errors, name, 1, limits.BatchJobs, out ArrayItems jobs))
            return;
        var builder = new EnqueueBuilder(scratch.Command, queue, key, isSingle: false);
        Dictionary<int, byte[]>? keys = null;
        _parser.IsInBatch = true;
        while (jobs.Next(ref reader))
        {
            var job = new JobSpec();
            _parser.Read(ref reader, ref job);
            if (!_errors.Any)
                builder.Add(job);
            HasDeduplicationKeys |= _parser.DeduplicationKey is not null;
            if ((_parser.DeduplicationKey ?? Outbox?.ImpliedBy(job)) is { } given)
                (keys ??= [])[jobs.Count - 1] = given;
        }

        if (keys is null && jobs.Count == 1 && Outbox?.ImpliedByRequest() is { } implied)
            keys = new() { [0] = implied };
        bool usesRefs = keys is not null && _parser.Dependencies!.UsesRefs;
        if (usesRefs && HasDeduplicationKeys)
            _errors.Add(name, "The jobs of a batch with a deduplicationKey cannot depend on each other.");
        Jobs = builder.Finish(deduplicationKeys: keys is null || usesRefs || _errors.Any ? default : Encode(keys, jobs.Count));
    }

    private ReadOnlySpan<byte> Encode(Dictionary<int, byte[]> keys, int count)
    {
        scratch.Payload.Clear(); // All jobs have been copied into the command.
        var writer = new MessagePackWriter(scratch.Payload);
        writer.WriteArrayHeader(count);
        for (int i = 0; i < count; i++)
        {
            var each = new DeduplicationKey { Text = keys.GetValueOrDefault(i) };
            if (HasDeduplicationKeys && Outbox is { } outbox)
                each.FormerRequest = outbox.FormerRequestOf(each.Text);
            each.Write(writer);
        }

        return scratch.Payload.WrittenSpan;
    }
}
