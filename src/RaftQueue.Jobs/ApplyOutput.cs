using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// What applying an entry gave, beside the new state: reused, appended to by <see cref="JobStore.Apply"/>, drained by the runtime,
/// which then calls <see cref="Clear"/>. Nothing of it flows back into state.
/// </summary>
public sealed class ApplyOutput : IDisposable
{
    private const int MaxResultBytes = 1024 * 1024 * 1024;

    /// <summary>With more shown to readers who wait for jobs, others look themselves.</summary>
    internal const int MaxAwaitedBytes = 16 * 1024 * 1024;

    /// <summary>With more rendered, repeats of requests with a key are answered as unknown, and find what they ask for when they come again.</summary>
    internal const int MaxReplayedBytes = 16 * 1024 * 1024;

    /// <summary>A result whose body is as long has an array of its own: a buffer for thousands of them would be twice as large each time it grows.</summary>
    internal const int OwnArrayBytes = 16 * 1024;

    /// <summary>Buffers that long results made larger than this are not kept for the next ones. Each shard of a node has some.</summary>
    public const int KeptBytes = 128 * 1024;

    private long _longBytes;

    /// <summary>Results are rendered only for commands of this origin.</summary>
    public Incarnation Local { get; set; }

    /// <summary>In the order of the commands.</summary>
    public List<CommandResult> Results { get; } = [];

    /// <summary>What every command came to, whoever asked, in the order of the commands.</summary>
    public List<ResultCode> Codes { get; } = [];

    /// <summary>What every fire of a recurring schedule came to, in order.</summary>
    public List<ResultCode> FireCodes { get; } = [];

    /// <summary>Whether a dead letter queue of this shard took a job, of each that was brought to it, in order.</summary>
    public List<ResultCode> MoveCodes { get; } = [];

    /// <summary>Encoded results that are not long.</summary>
    public PooledBuffer Buffer { get; } = new(64 * 1024, MaxResultBytes);

    /// <summary>One for every lease request of any origin.</summary>
    public List<GrantOutcome> Grants { get; } = [];

    /// <summary>
    /// Queues in which a job became ready, or was scheduled so that a pull-ahead may take it; each at most once until
    /// <see cref="Clear"/>. The arrays are the store's own: do not write to them.
    /// </summary>
    public List<byte[]> QueueWakes { get; } = [];

    /// <summary>Jobs that were made, in order, for who follows a whole log; null where nobody asks.</summary>
    public List<JobId>? Created { get; init; }

    /// <summary>
    /// The jobs that operations processed at the end of the entry, in order, as the operation's number and the job's sequence;
    /// sequence 0 marks the end of an operation. Null unless a checker asks for them.
    /// </summary>
    public List<(ulong Operation, ulong Sequence)>? OperationSteps { get; init; }

    /// <summary>Jobs that became succeeded, dead or cancelled, or were deleted before.</summary>
    public List<JobId> Finished { get; } = [];

    /// <summary>For each lease how long its job had been due, in ms. The arrays are the store's own.</summary>
    public List<(byte[] Queue, long Milliseconds)> Waited { get; } = [];

    /// <summary>For each attempt that ended, not for those that were given back, how long it took, in ms.</summary>
    public List<(byte[] Queue, long Milliseconds)> Ran { get; } = [];

    /// <summary>Whether readers here wait for a job to be finished. Null: none do.</summary>
    public Func<JobId, bool>? IsAwaited { get; init; }

    /// <summary>Of <see cref="Finished"/>, those that are awaited, as <see cref="Views.JobView"/> reads them.</summary>
    public Dictionary<JobId, byte[]> Awaited { get; } = [];

    internal long AwaitedBytes { get; set; }

    /// <summary>A <see cref="CommandType.Checkpoint"/> was applied: a checkpoint is to be taken at this entry.</summary>
    public bool CheckpointStarted { get; internal set; }

    /// <summary>What the results take in memory.</summary>
    internal long RenderedBytes => Buffer.Length + _longBytes;

    /// <summary>Tells one drain from the next, so that a wake is reported once in each.</summary>
    internal ulong Generation { get; private set; } = 1;

    /// <summary>An encoded result, until <see cref="Clear"/>.</summary>
    public ReadOnlySpan<byte> Encoded(in CommandResult result) => result.OwnArray ?? Buffer.WrittenSpan.Slice(result.Offset, result.Length);

    /// <summary>An encoded result, for ever. It must not be changed.</summary>
    public byte[] Take(in CommandResult result) => result.OwnArray ?? Buffer.WrittenSpan.Slice(result.Offset, result.Length).ToArray();

    /// <summary>
    /// A long result has an array of its own, which goes to whoever asked without another copy: what of it is in the buffer behind
    /// <paramref name="offset"/>, and <paramref name="body"/>.
    /// </summary>
    internal byte[] MakeLong(int offset, ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> start = Buffer.WrittenSpan[offset..];
        byte[] encoded = GC.AllocateUninitializedArray<byte>(start.Length + body.Length);
        start.CopyTo(encoded);
        body.CopyTo(encoded.AsSpan(start.Length));
        Buffer.Truncate(offset);
        _longBytes += encoded.Length;
        return encoded;
    }

    public void Clear()
    {
        _longBytes = 0;
        Results.Clear();
        Codes.Clear();
        FireCodes.Clear();
        MoveCodes.Clear();
        Buffer.Clear(KeptBytes);
        Grants.Clear();
        QueueWakes.Clear();
        Created?.Clear();
        OperationSteps?.Clear();
        Finished.Clear();
        Waited.Clear();
        Ran.Clear();
        Awaited.Clear();
        AwaitedBytes = 0;
        CheckpointStarted = false;
        Generation++;
    }

    public void Dispose() => Buffer.Dispose();
}
