using RaftQueue.Jobs.Commands;

namespace RaftQueue.Runtime;

/// <summary>
/// The size and start time of a shard's next step of background work (see <see cref="TickCommand"/>), derived from how long this
/// node took to apply the previous step. Only the leader's value is used.
/// </summary>
/// <param name="Percent">The size of the next step.</param>
/// <param name="NotBeforeMicroseconds">The monotonic time until which an operation pauses.</param>
internal readonly record struct StepPace(int Percent, long NotBeforeMicroseconds)
{
    /// <summary>The time after the last request, in any shard, from which a node counts as idle.</summary>
    public const long IdleAfterMicroseconds = 1_000_000;

    private const long BusyStepMicroseconds = 1_000;
    private const long IdleStepMicroseconds = 10_000;

    public static StepPace Initial => new(TickCommand.StandardPercent, 0);

    /// <summary>Returns the pace after a request, which ends the large steps of an idle node.</summary>
    public StepPace AfterRequest() => this with { Percent = Math.Min(Percent, TickCommand.StandardPercent) };

    /// <summary>Returns the pace that follows a step.</summary>
    /// <param name="percent">The size of the step.</param>
    /// <param name="waitedMicroseconds">How long the step waited between its proposal and its start.</param>
    /// <param name="beginMicroseconds">When the apply loop started the step.</param>
    /// <param name="endMicroseconds">When the apply loop finished the step.</param>
    /// <param name="isIdle">Whether there were no recent requests.</param>
    public static StepPace After(int percent, long waitedMicroseconds, long beginMicroseconds, long endMicroseconds, bool isIdle)
    {
        long duration = endMicroseconds - beginMicroseconds;
        // A step may take as long as it waited to be committed and applied, because requests wait that long anyway. Background
        // work therefore keeps its share of the apply loop under full load and on slow disks.
        long target = Math.Max(waitedMicroseconds, isIdle ? IdleStepMicroseconds : BusyStepMicroseconds);
        // The size at most doubles, because a step that ran out of work reveals little about the cost of a larger one.
        long next = duration * 2 <= target ? percent * 2 : percent * target / duration;
        int max = isIdle ? TickCommand.MaxPercent : TickCommand.StandardPercent;
        // The pause leaves at least half of the time to requests.
        long pause = isIdle ? 0 : duration;
        return new StepPace((int)Math.Clamp(next, TickCommand.MinPercent, max), endMicroseconds + pause);
    }
}
