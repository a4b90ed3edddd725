using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>
/// Paces the steps of one request of a text search. All searches on a node take turns, and each turn is followed by a pause that
/// is at least as long, so together they use at most half of the apply loop's time and never queue more than one step on it.
/// </summary>
/// <param name="turns">The node's lock for searches, or null for a listing without text, which is not paced.</param>
/// <param name="clock">The node's clock.</param>
internal sealed class SearchPace(SemaphoreSlim? turns, IClock clock) : IDisposable
{
    private const int TurnMicroseconds = 1_000;

    /// <summary>Limits the pause after a step that was slow only because it waited for a busy apply loop.</summary>
    private const int MaxPauseMs = 10;

    private const int MaxStepsPerPage = 128;
    private const int MaxPageMicroseconds = 500_000;

    private readonly long _pageStart = clock.MonotonicMicroseconds;
    private long? _turnStart;
    private int _steps;

    /// <summary>Whether the request should respond now, so that its client sees progress and can stop.</summary>
    public bool IsPageOver =>
        _steps >= MaxStepsPerPage || (_steps > 0 && clock.MonotonicMicroseconds - _pageStart >= MaxPageMicroseconds);

    /// <summary>Waits until the next step may run.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        if (turns is null)
            return;
        _steps++;
        if (_turnStart is { } start)
        {
            long elapsed = clock.MonotonicMicroseconds - start;
            if (elapsed < TurnMicroseconds)
                return;
            await Task.Delay((int)Math.Min(MaxPauseMs, (elapsed + 999) / 1000), cancellationToken).ConfigureAwait(false);
            EndTurn();
        }

        await turns.WaitAsync(cancellationToken).ConfigureAwait(false);
        _turnStart = clock.MonotonicMicroseconds;
    }

    public void Dispose() => EndTurn();

    private void EndTurn()
    {
        if (_turnStart is not null)
            turns!.Release();
        _turnStart = null;
    }
}
