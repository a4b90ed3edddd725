using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>A position in a long loop, from which a later run of the job continues.</summary>
public sealed class JobCursor<T>
{
    private readonly ResumableRun _run;
    private readonly string _name;
    private readonly JsonTypeInfo<T> _type;

    internal JobCursor(ResumableRun run, string name, T value, JsonTypeInfo<T> type) =>
        (_run, _name, Value, _type) = (run, name, value, type);

    /// <summary>Gets the position of the last <see cref="Advance"/> in this run or an earlier one, or the initial one.</summary>
    public T Value { get; private set; }

    /// <summary>
    /// Records that the work before a position is finished. The call does not wait for the network. The position is stored within
    /// about a second, with the next step, and when the attempt fails or the job is released.
    /// </summary>
    /// <exception cref="JobInterruptedException">The worker is stopping. The position is stored.</exception>
    /// <exception cref="OperationCanceledException">The lease is lost, or the job was cancelled.</exception>
    /// <exception cref="InvalidOperationException">
    /// The position cannot be serialized, or the job's state would exceed 64 KiB. The job fails permanently.
    /// </exception>
    public void Advance(T value)
    {
        _run.SetCursor(_name, value, _type);
        Value = value;
        _run.ThrowIfEnding();
    }
}
