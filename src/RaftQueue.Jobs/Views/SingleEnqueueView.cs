using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result of a single enqueue: <c>[ created, duplicate, replaced|nil, job ]</c>. The job omits its payload, tags and headers.
/// </summary>
public ref struct SingleEnqueueView
{
    internal const int RequiredFields = 4;

    public bool Created;
    public bool Duplicate;

    /// <summary>
    /// Whether the job that already held the unique key was updated with the new job's values. Null unless the enqueue set
    /// <c>onConflict</c> to <c>replace</c>.
    /// </summary>
    public bool? Replaced;
    public JobView Job;

    public static bool TryRead(scoped ref MessagePackReader reader, out SingleEnqueueView view)
    {
        view = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadBool(out view.Created)
            && reader.TryReadBool(out view.Duplicate)
            && reader.TryReadBoolOrNil(out view.Replaced)
            && JobView.TryRead(ref reader, out view.Job)
            && reader.TryEndRecord(rest);
    }
}
