using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>The result of replaying one shard's log.</summary>
public sealed class ShardGroundTruth
{
    /// <summary>
    /// The approximate number of state pages that one log entry may free when its timers fire. It is the tolerance for checking
    /// that the store was really full when it rejected new work.
    /// </summary>
    private const long PagesFreedPerEntry = 100;

    private readonly GroundTruth _truth;
    private readonly JobModel _model;
    private readonly ModelRequests _requests = new();
    private readonly List<(long StampMs, long Term, VersionGates Gates)> _entries = [];
    private readonly Dictionary<ulong, LogGrant> _running = [];
    private readonly List<LogGrant> _grants = [];
    private readonly List<(LogIndex Index, long StampMs, long LateMs)> _due = [];
    private readonly Queue<Operation> _reads;
    private readonly IReadOnlySet<long>? _audits;
    private readonly Dictionary<long, ulong> _rootHashes = [];
    private readonly HashSet<ulong> _finalReschedules = [];
    private readonly List<FiredJob> _fired = [];
    private readonly List<CreatedJob> _created = [];
    private readonly List<(LogIndex Index, ShardExchange Exchange)> _exchanges = [];

    internal ShardGroundTruth(
        GroundTruth truth,
        ShardId shard,
        IReadOnlyList<ReadOnlyMemory<byte>> log,
        IEnumerable<Operation> reads,
        IReadOnlySet<long>? audits
    )
    {
        _audits = audits;
        _truth = truth;
        Shard = shard;
        _model = new JobModel(new ReplicatedSettings()) { Shard = shard, Gates = default };
        _reads = new Queue<Operation>(reads.OrderBy(read => read.Index.Value));
        _model.LeaseEnded += RecordLeaseEnd;
        _model.Changed += job =>
        {
            if (job is { State: JobState.Succeeded, EndedBy: "reschedule" })
                _finalReschedules.Add(job.Fence);
        };
        GroupWatch.Attach(_model, violation => truth.ReportDifference($"in shard {shard}, {violation}", "P7"));
        FairnessWatch.Attach(_model, violation => truth.ReportDifference($"in shard {shard}, {violation}", "P7"));
        UniqueWatch.Attach(_model, violation => truth.ReportDifference($"in shard {shard}, {violation}", "P4"));
        PromiseWatch.AttachAll(_model, (violation, property) =>
            truth.ReportDifference($"in shard {shard}, {violation}", property)
        );
        Permits = new PermitRecorder(_model).Permits;
        _model.CameDue += job =>
            _due.Add((new LogIndex(_model.Index), _model.Now, _model.Now - Math.Max(job.RunAt, job.WaitedUntil ?? 0)));
        Replay(log);
    }

    public ShardId Shard { get; }

    public LogIndex LastIndex => new(_entries.Count);

    /// <summary>The real store's hash after the last entry.</summary>
    public ulong StateHash { get; private set; }

    /// <summary>
    /// The hash over all pages of the real store's state, at each log index that the caller selected. The simulator compares
    /// these hashes with those of the nodes.
    /// </summary>
    public IReadOnlyDictionary<long, ulong> RootHashes => _rootHashes;

    /// <summary>
    /// One record for each time that a job became ready because it was due, in log order, with the cluster time and how many ms
    /// after its due time that was.
    /// </summary>
    public IReadOnlyList<(LogIndex Index, long StampMs, long LateMs)> Due => _due;

    /// <summary>Every lease in the log, in order.</summary>
    public IReadOnlyList<LogGrant> Grants => _grants;

    /// <summary>
    /// One record for each concurrency or rate limit that applied to each lease in the log, in log order, with the limit's
    /// setting and usage at that time.
    /// </summary>
    public IReadOnlyList<LogPermit> Permits { get; }

    /// <summary>The fences of the leases whose reschedule made the job succeed.</summary>
    internal IReadOnlySet<ulong> FinalReschedules => _finalReschedules;

    /// <summary>The number of jobs that <see cref="RetentionProbe"/> has checked.</summary>
    public int FailedJobsKept { get; private set; }

    /// <summary>The jobs created by recurring schedules, in order.</summary>
    public IReadOnlyList<FiredJob> Fired => _fired;

    /// <summary>The follow-up jobs, moved jobs and dead letters that the real store created, in order.</summary>
    public IReadOnlyList<CreatedJob> Created => _created;

    /// <inheritdoc cref="JobModel.RejectedFires"/>
    public IReadOnlyList<FiredJob> RejectedFires => _model.RejectedFires;

    /// <summary>
    /// Counts how often more timers were due at once than one log entry may fire, so that the rest had to wait for later entries.
    /// </summary>
    public ModelBacklog Backlog => _model.Backlog;

    /// <summary>
    /// Counts how often the log exercised rare cases, such as manual retries, bulk changes and calls on expired leases.
    /// </summary>
    public ModelCoverage Coverage => _model.Coverage;

    /// <summary>Returns the job in the model's final state, or null if it never existed or was removed.</summary>
    public ModelJob? Find(JobId job) => _model.Find(job.Sequence);

    /// <summary>Returns the job's retry policy even if the job has been removed, or null if the job never existed.</summary>
    public RetryPolicy? RetryOf(JobId job) => _model.FindIncludingRemoved(job.Sequence)?.Retry;

    internal ModelJob? Replayed(JobId job) => _model.FindIncludingRemoved(job.Sequence);

    /// <inheritdoc cref="ModelJob.ReplacedAt"/>
    public IReadOnlyList<long> ReplacementsOf(JobId job) => _model.FindIncludingRemoved(job.Sequence)?.ReplacedAt ?? [];

    /// <summary>All jobs that ever existed.</summary>
    public IReadOnlyCollection<ModelJob> Jobs => _model.Jobs;

    /// <inheritdoc cref="JobModel.AllOperations"/>
    public IReadOnlyList<ModelOperation> Operations => _model.AllOperations;

    /// <inheritdoc cref="JobModel.Sent"/>
    public IReadOnlyList<ModelMessage> Sent => _model.Sent;

    /// <inheritdoc cref="JobModel.Received"/>
    public IReadOnlyList<(Int128 Key, long At)> Received => _model.Received;

    public IEnumerable<ModelQueue> Queues => _model.Queues;

    /// <summary>
    /// Returns the messages from other shards, and the confirmations of this shard's messages, that were accepted up to an index.
    /// </summary>
    public IEnumerable<ShardExchange> ExchangesThrough(LogIndex index) =>
        _exchanges.TakeWhile(each => each.Index <= index).Select(each => each.Exchange);

    public long StampOf(LogIndex index) => _entries[(int)index.Value - 1].StampMs;

    public long TermOf(LogIndex index) => _entries[(int)index.Value - 1].Term;

    internal VersionGates GatesAt(LogIndex index) => _entries[(int)index.Value - 1].Gates;

    private void Replay(IReadOnlyList<ReadOnlyMemory<byte>> log)
    {
        using PageStore pages = PageStore.Create(new PageStoreOptions());
        using JobStore store = JobStore.Create(pages, Shard, ClusterVersions.TestOnly);
        using var output = new ApplyOutput { Created = [], OperationSteps = [] };
        _model.GroupNumber = group => store.GroupNumber(Encoding.UTF8.GetBytes(group));
        _model.WaitListNumber = limits => store.GroupNumber(PlainJob.Encode(limits));
        CompareReads();
        foreach (ReadOnlyMemory<byte> entry in log)
        {
            Require.Readable(EntryHeader.TryRead(entry.Span, out EntryHeader header));
            output.Clear();
            long pagesBefore = pages.AllocatedPages;
            store.Apply(header, entry.Span, output);
            CheckStateFull(store, Math.Max(pagesBefore, pages.AllocatedPages), output);
            if (_audits?.Contains(header.Index.Value) == true)
                _rootHashes.Add(header.Index.Value, pages.ComputeRootHash());
            RecordFired(store, output);
            Apply(header, entry.Span, output.Codes, output.OperationSteps);
            output.Created!.ForEach(id => RecordCreated(store, id));
            CompareQuotas(store);
            CompareReads();
            // If the entry left due work for a later entry, readers can see the partly processed state, so compare the queues
            // with the reference model now.
            if (store.HasDueWork)
                CompareQueues(store);
        }

        StateHash = store.StateHash;
        CompareJobs(store);
        if (_reads.TryPeek(out Operation? read))
            _truth.ReportDifference($"{read} saw an entry that is not in the log");
        if (log.Count > 0 && EntryHeader.TryRead(log[^1].Span, out EntryHeader last))
            ProbeRetention(store, last);
    }

    private void ProbeRetention(JobStore store, EntryHeader last)
    {
        (FailedJobsKept, List<ModelJob> lost) = RetentionProbe.Run(_model, store, last);
        foreach (ModelJob job in lost)
            _truth.ReportDifference($"job {job.Sequence} of {job.Queue.Name} ({job.Reason}) is gone three weeks later", "P26");
    }

    /// <summary>
    /// Checks that the store was really out of space when it rejected new work with <c>StateFull</c>. The number of state pages
    /// in the middle of a log entry cannot be observed, so the check only requires the number before or after the entry to be
    /// close to the limit (the high-water mark).
    /// </summary>
    private void CheckStateFull(JobStore store, long pages, ApplyOutput output)
    {
        // With several shards, another shard may have deferred the item.
        bool isOverfull = store.Settings.Shards == 1 && output.OverfullVerdicts.Contains(true);
        if (!isOverfull && !output.Codes.Contains(ResultCode.StateFull))
            return;
        long highWater = store.Settings.StateHighWaterPages;
        if (highWater == 0 || pages + PagesFreedPerEntry < (isOverfull ? highWater * 5 / 4 : highWater))
            _truth.ReportDifference(
                $"new work was rejected at {store.AppliedIndex} for lack of space, with only {pages} of {highWater} pages in use"
            );
    }

    private static bool BeginsWithMembership(ReadOnlySpan<byte> entry)
    {
        ReadOnlySpan<byte> commands = entry[EntryHeader.Size..];
        return CommandFrame.TryTake(ref commands, out CommandFrame first) && first.Type == CommandFrame.MembershipType;
    }

    private void Apply(
        in EntryHeader header,
        ReadOnlySpan<byte> entry,
        List<ResultCode> codes,
        List<(ulong, ulong)> operationSteps
    )
    {
        int position = 0;
        _model.Index = header.Index.Value;
        _model.Gates = _model.Gates.For(header);
        bool isBetween = _model.HasRunningOperations;
        if (header.Index.Value == 1 ? BeginsWithMembership(entry) : header.Term.Value > _entries[^1].Term)
            _model.StartTerm(entry, header.TimestampMs);
        _model.Begin(header.TimestampMs);
        _entries.Add((_model.Now, header.Term.Value, _model.Gates));
        ReadOnlySpan<byte> commands = entry[EntryHeader.Size..];
        while (CommandFrame.TryTake(ref commands, out CommandFrame frame))
        {
            if (frame.Type < CommandFrame.FirstJobType)
                continue;
            if (isBetween && !IsInternalCommand((CommandType)frame.Type))
                _model.Coverage.InterleavedCommands++;
            if (
                codes[position] == ResultCode.Ok
                && ShardExchange.Read(Shard, (CommandType)frame.Type, frame.Body) is { } exchange
            )
                _exchanges.Add((header.Index, exchange));
            _model.StateIsFull = codes[position++] == ResultCode.StateFull;
            Run(frame, position);
            _model.EndCommand((CommandType)frame.Type, frame.Body);
        }

        _model.End(operationSteps);
    }

    private void CompareQuotas(JobStore store)
    {
        if (_model.Space.HasUnusedVerdicts)
            _truth.ReportDifference($"entry {store.AppliedIndex} checked a quota for something that is not new work");
        if (!_model.Quotas.SequenceEqual(store.Quotas.Rows.Select(row => (row.Quota, row.Local.Queues))))
            _truth.ReportDifference($"after entry {store.AppliedIndex}, the quotas should be {string.Join(", ", _model.Quotas)}");
    }

    private void RecordFired(JobStore store, ApplyOutput output)
    {
        _model.EndsFull = output.IsStateFull;
        _model.FireCodes.Clear();
        foreach (ResultCode code in output.FireCodes)
            _model.FireCodes.Enqueue(code);
        _model.Space.Add(output);
        _model.MoveCodes.Clear();
        foreach (ResultCode code in output.MoveCodes)
            _model.MoveCodes.Enqueue(code);
        using var buffer = new PooledBuffer();
        foreach (JobId id in output.Created!)
        {
            buffer.Clear();
            if (!store.TryWriteJob(id, withPayload: false, new MessagePackWriter(buffer)))
                continue;
            var reader = new MessagePackReader(buffer.WrittenSpan);
            Require.Readable(JobView.TryRead(ref reader, out JobView job));
            if (job is { ScheduledForMs: { } time, Origin.IsNone: true })
                _fired.Add(new FiredJob(ViewText.Text(job.Schedule)!, time, store.AppliedIndex));
        }
    }

    private void RecordCreated(JobStore store, JobId id)
    {
        using var buffer = new PooledBuffer();
        ModelJob? known = _model.FindIncludingRemoved(id.Sequence);
        bool isReplaced = known is { Origin: null, ReplacedAt.Count: > 0 };
        if (isReplaced || !store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)))
        {
            // The entry has already replaced or removed the job, so only the model still knows how it was created.
            if (known is { Origin: null, Spec.Parent: { } from })
                _created.Add(new CreatedJob(id.Key(), from.Key(), new ModelFollowUp(known.Queue.Name, known.Spec).PayloadText));
            return;
        }

        var reader = new MessagePackReader(buffer.WrittenSpan);
        Require.Readable(JobView.TryRead(ref reader, out JobView job));
        if (!job.Origin.IsNone)
            _created.Add(new CreatedJob(id.Key(), Origin: job.Origin.Id.Key()));
        else if (job.Parent is { } parent)
            _created.Add(new CreatedJob(id.Key(), parent.Key(), ViewText.PayloadText(job.PayloadKind, job.Payload)));
    }

    internal static bool IsInternalCommand(CommandType type) =>
        type
            is CommandType.Settings
                or CommandType.Tick
                or CommandType.Checkpoint
                or CommandType.TestOnly
                or CommandType.ScheduleTimes
                or CommandType.SyncQuotas
                or CommandType.RemoveHistory
                or CommandType.ReserveTurn
                or CommandType.Delivered;

    private void Run(in CommandFrame frame, int position)
    {
        var type = (CommandType)frame.Type;
        bool numbered = !IsInternalCommand(type) && type != CommandType.Lease && !frame.Origin.IsNone && frame.RequestNumber != 0;
        Operation? call = _truth.CallOf(frame);
        if (numbered && !_requests.TryMark(frame.Origin, frame.RequestNumber))
            return;
        bool isNumberedLease = type == CommandType.Lease && !frame.Origin.IsNone && frame.RequestNumber != 0;
        _model.WasGranted = isNumberedLease && _requests.IsMarked(frame.Origin, frame.RequestNumber);
        string response = CommandText.Run(_model, frame);
        if (response.StartsWith(nameof(ResultCode.DuplicateRequest), StringComparison.Ordinal))
            return;
        if (isNumberedLease && response.StartsWith(nameof(ResultCode.Ok), StringComparison.Ordinal))
            _requests.TryMark(frame.Origin, frame.RequestNumber);
        if (type == CommandType.Lease)
            RecordGrants(frame, call);
        if (call is not null)
            Reconcile(call, response, position);
    }

    /// <summary>
    /// Compares a client call with its command in the log. If the client got a response, it must equal the reference model's. If
    /// the outcome was unknown, it is filled in from the model. A call that was rejected as not applied must not be in the log at
    /// all.
    /// </summary>
    private void Reconcile(Operation call, string response, int position)
    {
        var index = new LogIndex(_model.Index);
        call.IsRetryOfBlockedJob = _model.Last.IsRetryOfBlockedJob;
        if (
            call.WaitsForCapacity
            && call.Index != index
            && response.StartsWith(nameof(ResultCode.QueueFull), StringComparison.Ordinal)
        )
            return;
        bool empty = response.StartsWith(nameof(ResultCode.Empty), StringComparison.Ordinal);
        switch (call.End)
        {
            case OperationEnd.Applied when call.Code != ResultCode.Empty && ProducedResponse(call, index) && call.Shard == Shard:
                // A lease request that its node resent may appear twice in one entry. The first copy that was granted jobs
                // produces the response, and the other copy's grants are released.
                bool isLease = call.Kind == OperationKind.Lease;
                if ((isLease && empty) || (!_truth.MarkFoundInLog(call) && isLease))
                    break;
                call.Term = TermOf(call.Index);
                SetPosition(call, position);
                if (call.Response is { } actual && actual != response)
                    ReportDifference($"{call} received", actual, response);
                break;
            case OperationEnd.NotApplied when !empty:
                // If a rejected lease request was granted jobs anyway, `DefiniteChecker` reports the violation, so it is not
                // reported here.
                if (call.Kind == OperationKind.Lease)
                    break;
                _truth.ReportDifference($"a call was rejected as not applied but is in the log at {index}: {call}", "P1");
                break;
            case OperationEnd.Info when !call.FoundInLog && !empty && call.Kind != OperationKind.Lease:
                call.FoundInLog = true;
                call.Index = index;
                call.Term = TermOf(index);
                SetPosition(call, position);
                call.Code = Enum.Parse<ResultCode>(response.AsSpan(0, response.IndexOf(' ', StringComparison.Ordinal)));
                TakeEffect(call);
                break;
            case OperationEnd.Applied when call.Kind != OperationKind.Lease:
                _truth.ReportDifference($"{call} also appears in the log at {index}");
                break;
            default:
                break;
        }
    }

    /// <summary>
    /// Returns whether the command at this log index produced the call's response. A response that was replayed for an
    /// idempotency key over HTTP reports the original call's index, so an earlier index also matches in that case.
    /// </summary>
    private static bool ProducedResponse(Operation call, LogIndex index) =>
        call.Index == index || (call is { Replayed: true, Request: null } && call.Index < index);

    private static void SetPosition(Operation call, int position)
    {
        foreach (Operation each in call.Rows.Append(call))
            each.Position = position;
    }

    private void TakeEffect(Operation call)
    {
        ModelEffect effect = _model.Last;
        call.Replayed = effect.Replayed;
        for (int i = 0; i < effect.Enqueued.Count && i < call.Jobs.Count; i++)
        {
            (ModelJob job, bool created, bool? replaced) = effect.Enqueued[i];
            RequestedJob asked = call.Jobs[i];
            // No client received the job's id, so the storage slot that is part of the id is unknown. Use 0.
            asked.Job = new JobId(job.Sequence, Shard, 0);
            asked.Created = created;
            asked.Replaced = replaced;
        }

        for (int i = 0; i < call.Rows.Count && i < effect.Statuses.Count; i++)
        {
            Operation row = call.Rows[i];
            (row.FoundInLog, row.Index, row.Term, row.Code, row.Status, row.Replayed) = (
                true,
                call.Index,
                call.Term,
                call.Code,
                effect.Statuses[i],
                call.Replayed
            );
            row.ExpiresAtMs = _model.Find(row.Job!.Value.Sequence)?.LeaseEnd ?? 0;
        }

        if (!call.IsOnLease || call.Rows.Count > 0 || effect.Statuses.Count == 0)
            return;
        call.Status = effect.Statuses[0];
        call.ExpiresAtMs = _model.Find(call.Job!.Value.Sequence)?.LeaseEnd ?? 0;
    }

    private void RecordGrants(in CommandFrame frame, Operation? call)
    {
        foreach (ModelJob job in _model.Last.Granted)
        {
            var grant = new LogGrant
            {
                Job = new JobId(job.Sequence, Shard, 0),
                Fence = job.Fence,
                Index = new LogIndex(_model.Index),
                StampMs = _model.Now,
                Worker = job.Worker ?? "",
                Origin = frame.Origin,
                Number = frame.RequestNumber,
                Call = call,
                RunAtMs = job.RunAt,
                Queue = job.Queue.Number,
                Rate = job.Queue.Rate is { } rate ? (rate.Permits, rate.PerMs) : null,
            };
            _grants.Add(grant);
            _running[job.Sequence] = grant;
        }
    }

    private void RecordLeaseEnd(ModelJob job, string by)
    {
        LogGrant grant = _running[job.Sequence];
        if (grant.EndedBy is null)
            (grant.EndIndex, grant.EndStampMs) = (new LogIndex(_model.Index), _model.Now);
        grant.EndedBy = by;
        grant.HadExpired |= by == "expiry";
    }

    private void CompareReads()
    {
        while (_reads.TryPeek(out Operation? read) && read.Index.Value <= _model.Index)
        {
            _reads.Dequeue();
            if (read.Kind == OperationKind.Lease)
            {
                CheckEmptyLease(read);
                continue;
            }

            string expected = read.Kind switch
            {
                OperationKind.Read => _model.Find(read.Job!.Value.Sequence)?.Snapshot(withPayload: true).ToString() ?? "",
                OperationKind.ReadQueue => _model.Queue(read.Queue) is { } queue ? _model.TextOf(queue) : "",
                OperationKind.ReadOperation => _model.Operation(read.Operated!.Value.Number)?.ToString() ?? "",
                _ => string.Join('\n', Page(read).Select(_model.TextOf)),
            };
            bool waited =
                read is { Kind: OperationKind.Read, WaitMs: > 0 }
                && read.Response == _model.SnapshotAtFinish(read.Job!.Value.Sequence)?.ToString();
            if (read.Response != expected && !waited)
                ReportDifference($"{read} saw", read.Response!, expected);
        }
    }

    /// <summary>
    /// Checks that no job was available to a lease request at the index of its empty response. For a request that spans shards,
    /// only this shard is checked.
    /// </summary>
    private void CheckEmptyLease(Operation lease)
    {
        if (_model.FindLeasable(lease.Queues, lease.PullAheadMs) is { } job)
            _truth.ReportDifference(
                $"{lease} received an empty lease response, "
                    + $"but could have leased job {job.Sequence} of {job.Queue.Name}, which is {job.State}"
            );
    }

    /// <summary>Reports a mismatch. The first line shows only the differences, and both complete texts follow.</summary>
    private void ReportDifference(string what, string actual, string expected)
    {
        (string one, string other) = ResponseSummary.Difference(actual, expected);
        _truth.ReportDifference($"{what}: {one}; the model expects: {other}\nactual:\n{actual}\nmodel:\n{expected}");
    }

    private IEnumerable<ModelQueue> Page(Operation read) =>
        InOrder(_model.Queues.Where(queue => read.After is null || string.CompareOrdinal(queue.Name, read.After) > 0))
            .Take(read.Limit == 0 ? int.MaxValue : read.Limit);

    private static IOrderedEnumerable<ModelQueue> InOrder(IEnumerable<ModelQueue> queues) =>
        queues.OrderBy(queue => queue.Name, StringComparer.Ordinal);

    /// <summary>Checks that the real store ends with the same jobs and queues as the model.</summary>
    private void CompareJobs(JobStore store)
    {
        CompareQueues(store);
        string stored = string.Join(
            '\n',
            [.. AccessText.TokensOf(store), .. AccessText.AuditOf(store).Select(each => $"{each}")]
        );
        string expected = string.Join('\n', [.. _model.SecretTexts, .. _model.AuditEntries.Select(each => $"{each}")]);
        if (stored != expected)
            ReportDifference($"the store of shard {Shard} has tokens and audit entries", stored, expected);
        long kept = _model.Jobs.LongCount(job => !job.IsRemoved || job.HoldsKey);
        if (kept != store.JobCount)
            _truth.ReportDifference($"the store of shard {Shard} has {store.JobCount} jobs, but the model has {kept}");
    }

    private void CompareQueues(JobStore store)
    {
        using var buffer = new PooledBuffer();
        store.WriteQueues([], int.MaxValue, int.MaxValue, buffer);
        var has = new List<string>();
        var reader = new MessagePackReader(buffer.WrittenSpan);
        while (!reader.IsAtEnd)
        {
            Require.Readable(QueueView.TryRead(ref reader, out QueueView view));
            has.Add(ViewText.Of(view));
        }

        string stored = string.Join('\n', has);
        string expected = string.Join('\n', InOrder(_model.Queues).Select(_model.TextOf));
        if (stored != expected)
            ReportDifference($"at {store.AppliedIndex} the store has queues", stored, expected);
    }
}
