using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A queue's settings, parsed from their encoded map: <c>defaults</c> (a map, see <see cref="JobDefaults"/>), <c>uniqueBy</c> (an
/// array of JSON pointers), <c>keepFinished</c>, <c>concurrency</c>, <c>rate</c> (see <see cref="RateLimit"/>),
/// <c>groupConcurrency</c>, <c>maxJobs</c>, <c>onFull</c> (<c>reject</c> or <c>wait</c>), <c>deadLetterQueue</c> and
/// <c>onDead</c> (<c>continue</c> or <c>hold</c>). A null property is not set, so the built-in default applies.
/// </summary>
public sealed class QueueSettings
{
    /// <summary>The maximum length of a JSON pointer, in bytes.</summary>
    public const int MaxPointerBytes = 1024;

    private const int FixedOverheadBytes = 480; // The size of this object, those that it owns, and their array headers.
    private const int PointerOverheadBytes = 88; // For both copies of a JSON pointer: array header, reference and padding.

    private bool _waitsWhenFull;

    /// <summary>Settings in which nothing is set.</summary>
    public static QueueSettings None { get; } = new();

    public JobDefaults Defaults { get; private set; } = JobDefaults.None;

    /// <summary>
    /// The JSON pointers (RFC 6901) whose values form the unique key of a job that has no explicit key. Empty if no key is
    /// derived.
    /// </summary>
    public IReadOnlyList<byte[]> UniqueBy { get; private set; } = [];

    /// <summary>The sorted form of <see cref="UniqueBy"/>, or null if no key is derived.</summary>
    internal UniquePointers? UniquePointers { get; private set; }

    /// <summary>The maximum number of succeeded and cancelled jobs to retain.</summary>
    public long? KeepFinished { get; private set; }

    /// <summary>The maximum number of jobs that may be leased concurrently.</summary>
    public long? Concurrency { get; private set; }

    /// <summary>
    /// The maximum number of jobs of one group that may be ready, leased or waiting for a retry at the same time.
    /// </summary>
    public int GroupConcurrency { get; private set; } = 1;

    /// <summary>The maximum rate at which jobs are leased.</summary>
    public RateLimit? Rate { get; private set; }

    /// <summary>The maximum number of unfinished jobs. A queue that has this many accepts no new jobs.</summary>
    public long? MaxJobs { get; private set; }

    /// <summary>Whether an enqueue waits for capacity while the queue is full, instead of being rejected.</summary>
    public bool WaitsWhenFull => MaxJobs is not null && _waitsWhenFull;

    /// <summary>The name of the queue to which dead jobs are moved, or null if there is none.</summary>
    public byte[]? DeadLetterQueue { get; private set; }

    /// <summary>Whether a job that dies keeps its group's slot (<c>onDead: hold</c>).</summary>
    public bool HoldsGroupsAtDead { get; private set; }

    /// <summary>Whether <c>onDead</c> is set, which needs <see cref="VersionGates.HoldsGroupsAtDeadJobs"/>.</summary>
    public bool HasOnDead { get; private set; }

    /// <summary>
    /// The approximate memory used by this object, including the per-array overhead that dominates with many short pointers.
    /// </summary>
    public int MemoryBytes
    {
        get
        {
            int bytes =
                FixedOverheadBytes
                + Defaults.Content.Length
                + Defaults.ContentType.Length
                + Defaults.Group.Length
                + Defaults.Limits.Length
                + (DeadLetterQueue?.Length ?? 0);
            foreach (byte[] pointer in UniqueBy)
                bytes += PointerOverheadBytes + (2 * pointer.Length);
            return bytes;
        }
    }

    /// <summary>Parses encoded settings. Returns false if a field is unknown, has the wrong type or is out of range.</summary>
    public static bool TryParse(ReadOnlySpan<byte> map, out QueueSettings settings)
    {
        settings = new QueueSettings();
        var reader = new MessagePackReader(map);
        if (!reader.TryReadMapHeader(out int count))
            return false;
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadText(out string? name))
                return false;
            if (!reader.TryReadNil() && !settings.TryReadField(name!, ref reader))
                return false;
        }

        return true;
    }

    private bool TryReadField(string name, ref MessagePackReader reader)
    {
        switch (name)
        {
            case "defaults" when JobDefaults.TryRead(ref reader, out JobDefaults defaults):
                Defaults = defaults;
                break;
            case "keepFinished" when reader.TryReadInt64(out long keep) && keep >= 0:
                KeepFinished = keep;
                break;
            case "concurrency" when reader.TryReadInt64(out long jobs) && jobs > 0:
                Concurrency = jobs;
                break;
            case "groupConcurrency"
                when reader.TryReadInt32(out int groupSlots) && groupSlots is > 0 and <= JobLimits.MaxGroupConcurrency:
                GroupConcurrency = groupSlots;
                break;
            case "rate" when RateLimit.TryRead(ref reader, out RateLimit? rate):
                Rate = rate;
                break;
            case "maxJobs" when reader.TryReadInt64(out long jobs) && jobs > 0:
                MaxJobs = jobs;
                break;
            case "onFull" when reader.TryReadText(out string? what) && what is "reject" or "wait":
                _waitsWhenFull = what == "wait";
                break;
            case "deadLetterQueue" when reader.TryReadQueueName(out ReadOnlySpan<byte> queue):
                DeadLetterQueue = queue.ToArray();
                break;
            case "onDead" when reader.TryReadText(out string? choice) && choice is "continue" or "hold":
                (HoldsGroupsAtDead, HasOnDead) = (choice == "hold", true);
                break;
            case "uniqueBy":
                return TryReadPointers(ref reader);
            default:
                return false;
        }

        return true;
    }

    private bool TryReadPointers(ref MessagePackReader reader)
    {
        if (!reader.TryReadArrayHeader(out int count) || count > JobLimits.MaxUniquePointers)
            return false;
        var pointers = new List<byte[]>(count);
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadString(out ReadOnlySpan<byte> pointer))
                return false;
            if (pointer.Length > MaxPointerBytes || (!pointer.IsEmpty && pointer[0] != '/'))
                return false;
            pointers.Add(pointer.ToArray());
        }

        UniqueBy = pointers;
        UniquePointers = count == 0 ? null : new UniquePointers(pointers);
        return UniquePointers is not { HasOverlap: true };
    }
}
