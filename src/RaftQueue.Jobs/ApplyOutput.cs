using RaftQueue.Jobs.Statistics;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The outputs of applying an entry, other than the new state. The object is reused: <see cref="JobStore.Apply"/> appends to it,
/// and the runtime drains it and calls <see cref="Clear"/>. Nothing in it affects the replicated state.
/// </summary>
public sealed class ApplyOutput : IDisposable
{
    private const int MaxResultBytes = 1024 * 1024 * 1024;

    /// <summary>
    /// The maximum total size of the encoded jobs in <see cref="Awaited"/>. Beyond it, a reader that waits for a job to finish
    /// must read the job itself.
    /// </summary>
    internal const int MaxAwaitedBytes = 16 * 1024 * 1024;

    /// <summary>
    /// Once the encoded results reach this size, requests that repeat an idempotency key no longer get their stored result. Such
    /// a request is reported as having an unknown outcome, and receives its result when it is retried.
    /// </summary>
    internal const int MaxReplayedBytes = 16 * 1024 * 1024;

    /// <summary>
    /// A command result of at least this many bytes is stored in its own array instead of the shared buffer. Thousands of large
    /// results would otherwise make that buffer double in size repeatedly.
    /// </summary>
    internal const int OwnArrayBytes = 16 * 1024;

    /// <summary>
    /// Buffers that grew beyond this size are not kept for reuse. Each shard on a node has several buffers, so large ones would
    /// add up to a lot of memory.
    /// </summary>
    public const int MaxRetainedBytes = 128 * 1024;

    private long _largeResultBytes;

    /// <summary>
    /// Identifies the current run of this node's process, to recognize the commands that were submitted here. Results are encoded
    /// only for those commands, because only they have a caller waiting on this node.
    /// </summary>
    public Incarnation Local { get; set; }

    /// <summary>The statistics in which the entries are counted, if any. <see cref="Clear"/> does not affect them.</summary>
    public JobStatistics? Statistics { get; set; }

    /// <summary>The results of the commands that were submitted on this node, in command order.</summary>
    public List<CommandResult> Results { get; } = [];

    /// <summary>
    /// Reserves memory for a large lease result, given its request number and total size. If it returns false, the result only
    /// identifies the leases, and must not be sent to the client.
    /// </summary>
    public Func<ulong, int, bool> TryReserveGrant { get; init; } = static (_, _) => true;

    /// <summary>The result code of every command, regardless of which node submitted it, in command order.</summary>
    public List<ResultCode> Codes { get; } = [];

    /// <summary>The result code of every schedule that fired, in order.</summary>
    public List<ResultCode> FireCodes { get; } = [];

    /// <summary>Whether the state was full at the end of the last entry, so that postponed schedules kept waiting.</summary>
    public bool IsStateFull { get; internal set; }

    /// <summary>The result code of every attempt to add a job to a dead-letter queue in this shard, in order.</summary>
    public List<ResultCode> MoveCodes { get; } = [];

    /// <summary>For every check of new work against quotas with <c>maxBytes</c>, in order, whether it exceeded one.</summary>
    public List<bool> ByteQuotaVerdicts { get; } = [];

    /// <summary>For every valid item with follow-up jobs, in order, whether an overfull state deferred it.</summary>
    public List<bool> OverfullVerdicts { get; } = [];

    /// <summary>The number of items that were deferred for lack of room.</summary>
    public int DeferredItems { get; internal set; }

    /// <summary>The queue name of each succeeded job that was removed early. The arrays must not be modified.</summary>
    public List<byte[]> RemovedHistory { get; } = [];

    /// <summary>The queue name of each job that was kept indefinitely, and removed to make room.</summary>
    public List<byte[]> RemovedFailures { get; } = [];

    /// <summary>
    /// The queues that received a job without the fields of their <c>uniqueBy</c>. The arrays must not be modified.
    /// </summary>
    public HashSet<(byte[] Queue, UniquePointers Pointers)> MissingUniqueFields { get; } = [];

    /// <summary>The encoded results, except for large ones.</summary>
    public PooledBuffer Buffer { get; } = new(64 * 1024, MaxResultBytes);

    /// <summary>The outcome of every applied lease request, regardless of which node received it from the client.</summary>
    public List<GrantOutcome> Grants { get; } = [];

    /// <summary>What happened to the permits of named limits, in order.</summary>
    public List<PermitEvent> Permits { get; } = [];

    /// <summary>
    /// The queues whose waiting lease requests should be woken, because a job became ready or is due soon enough for a request
    /// that accepts jobs early (<c>pullAheadMs</c>). Each queue appears at most once until <see cref="Clear"/>. The arrays belong
    /// to the store and must not be modified.
    /// </summary>
    public List<byte[]> QueueWakes { get; } = [];

    /// <summary>
    /// The ids of the jobs that the applied entries created, in order. They are collected only if the caller supplies a list.
    /// </summary>
    public List<JobId>? Created { get; init; }

    /// <summary>
    /// The jobs that purges, redrives and bulk changes processed at the end of the entry, in order, as the operation's number and
    /// the job's sequence. Sequence 0 marks the end of an operation. Null unless a test checker requests them.
    /// </summary>
    public List<(ulong Operation, ulong Sequence)>? OperationSteps { get; init; }

    /// <summary>The jobs that succeeded, died or were cancelled, or were deleted before finishing.</summary>
    public List<JobId> Finished { get; } = [];

    /// <summary>
    /// For each job that was leased, its queue name and how long it had been due, in ms. The name arrays belong to the store and
    /// must not be modified.
    /// </summary>
    public List<(byte[] Queue, long Milliseconds)> Waited { get; } = [];

    /// <summary>
    /// The queue name and duration, in ms, of each attempt that ended. Attempts in which the worker released the job back to the
    /// queue are excluded.
    /// </summary>
    public List<(byte[] Queue, long Milliseconds)> Ran { get; } = [];

    /// <summary>
    /// A callback that returns whether a client on this node is waiting for the given job to finish. Null if no client is waiting
    /// for any job.
    /// </summary>
    public Func<JobId, bool>? IsAwaited { get; init; }

    /// <summary>
    /// The jobs in <see cref="Finished"/> that a local reader is waiting for, each encoded as a <see cref="Views.JobView"/>.
    /// </summary>
    public Dictionary<JobId, byte[]> Awaited { get; } = [];

    internal long AwaitedBytes { get; set; }

    /// <summary>
    /// Whether a <see cref="CommandType.Checkpoint"/> was applied, so that a checkpoint must be taken at this entry.
    /// </summary>
    public bool CheckpointStarted { get; internal set; }

    /// <summary>Whether a command was applied that the shard's leader did not generate itself.</summary>
    public bool HasRequests { get; internal set; }

    /// <summary>Whether a command may have revoked an access token.</summary>
    public bool HasRevocation { get; internal set; }

    /// <summary>The size of the last applied <see cref="Commands.TickCommand"/>, or 0 if there was none.</summary>
    public int TickPercent { get; internal set; }

    /// <summary>The total size of the encoded results, including large ones in their own arrays.</summary>
    internal long RenderedBytes => Buffer.Length + _largeResultBytes;

    /// <summary>
    /// A counter that <see cref="Clear"/> increments. It ensures that each queue is added to <see cref="QueueWakes"/> at most
    /// once between two calls to <c>Clear</c>.
    /// </summary>
    internal ulong Generation { get; private set; } = 1;

    /// <summary>Returns an encoded result that is valid until <see cref="Clear"/>.</summary>
    public ReadOnlySpan<byte> Encoded(in CommandResult result) =>
        result.OwnArray ?? Buffer.WrittenSpan.Slice(result.Offset, result.Length);

    /// <summary>Returns an encoded result that remains valid indefinitely. It must not be modified.</summary>
    public byte[] Take(in CommandResult result) =>
        result.OwnArray ?? Buffer.WrittenSpan.Slice(result.Offset, result.Length).ToArray();

    /// <summary>
    /// Moves a large result into its own array, which is passed to the requester without another copy. The result consists of the
    /// buffer's content from <paramref name="offset"/> onward, followed by <paramref name="body"/>.
    /// </summary>
    internal byte[] DetachLargeResult(int offset, ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> start = Buffer.WrittenSpan[offset..];
        byte[] encoded = GC.AllocateUninitializedArray<byte>(start.Length + body.Length);
        start.CopyTo(encoded);
        body.CopyTo(encoded.AsSpan(start.Length));
        Buffer.Truncate(offset);
        _largeResultBytes += encoded.Length;
        return encoded;
    }

    public void Clear()
    {
        _largeResultBytes = 0;
        Results.Clear();
        Codes.Clear();
        FireCodes.Clear();
        MoveCodes.Clear();
        ByteQuotaVerdicts.Clear();
        OverfullVerdicts.Clear();
        DeferredItems = 0;
        RemovedHistory.Clear();
        RemovedFailures.Clear();
        MissingUniqueFields.Clear();
        Buffer.Clear(MaxRetainedBytes);
        Grants.Clear();
        Permits.Clear();
        QueueWakes.Clear();
        Created?.Clear();
        OperationSteps?.Clear();
        Finished.Clear();
        Waited.Clear();
        Ran.Clear();
        Awaited.Clear();
        AwaitedBytes = 0;
        CheckpointStarted = false;
        HasRequests = false;
        HasRevocation = false;
        TickPercent = 0;
        Generation++;
    }

    public void Dispose() => Buffer.Dispose();
}
