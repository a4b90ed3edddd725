using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>A position in a long loop, from which a later run of the job continues.</summary>
public sealed class JobCursor<T>
{
    private readonly ResumableRun _run;
    private readonly CursorLoop _loop;
    private readonly JsonTypeInfo<T> _type;
    private readonly JsonText _initial;

    internal JobCursor(ResumableRun run, CursorLoop loop, T value, JsonText initial, JsonTypeInfo<T> type) =>
        (_run, _loop, Value, _initial, _type) = (run, loop, value, initial, type);

    /// <summary>
    /// Gets the position of the last <see cref="Advance"/> in this run or an earlier one, or the initial one. The first read
    /// begins the loop's first iteration.
    /// </summary>
    public T Value
    {
        get
        {
            _loop.OnRead();
            return field;
        }
        private set;
    }

    /// <summary>
    /// Records that the work before a position is finished. The call does not wait for the network. The position is stored within
    /// about a second, with the next step, and when the attempt fails or the job is released.
    /// </summary>
    /// <exception cref="JobInterruptedException">The worker is stopping. The position is stored.</exception>
    /// <exception cref="OperationCanceledException">The lease is lost, or the job was cancelled.</exception>
    /// <exception cref="InvalidOperationException">
    /// The position cannot be serialized, the job's state would exceed 1 MiB, or the call is in another step than the one that
    /// opened the cursor. Or the iteration has added a follow-up job, left a step running, or advanced a cursor that it did not
    /// open. Or the cursor returns to its initial position, or a transaction is open. The job fails permanently.
    /// </exception>
    public void Advance(T value)
    {
        _loop.Advance(_run.Serialize(value, _type, _loop.Subject), _initial);
        Value = value;
        _run.ThrowIfEnding();
    }
}
