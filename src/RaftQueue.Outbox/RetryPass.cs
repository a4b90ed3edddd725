namespace RaftQueue.Outbox;

/// <summary>
/// Visits the first held row of every group, a few at a time, to notice that it was corrected or deleted, or that the cluster now
/// accepts it. Visits that change nothing take at most a fifth of the relay's time, however many rows are held.
/// </summary>
/// <remarks>Watching for changes to the rows would not be enough, because the remedy can be a setting of the cluster.</remarks>
internal sealed class RetryPass(OutboxTable table)
{
    private const int MaxRows = 50;
    private const int MaxBytes = 1 << 20;
    private const int IntervalMs = 5000;
    private const int PausePerBusyMs = 4;

    private string _afterHold = "";
    private long _startedAtMs;
    private long _dueAtMs;
    private bool _hasChanges;

    public bool IsDue => Environment.TickCount64 >= _dueAtMs;

    /// <summary>Returns the next rows to visit. Call <see cref="Finish"/> after handling them.</summary>
    public async Task<List<OutboxRow>> ReadAsync(CancellationToken cancellationToken)
    {
        _startedAtMs = Environment.TickCount64;
        _hasChanges &= _afterHold != "";
        var rows = new List<OutboxRow>();
        for (int bytes = 0; rows.Count < MaxRows && bytes < MaxBytes; bytes += rows[^1].Json.Length)
        {
            OutboxRow? row = await table.FindFirstHeldAsync(_afterHold, cancellationToken).ConfigureAwait(false);
            _afterHold = row?.Stored.Hold ?? "";
            if (row is null)
                break;
            rows.Add(row);
        }

        return rows;
    }

    /// <summary>Abandons the rows that were read last, and begins a new pass.</summary>
    public void Restart() => (_afterHold, _dueAtMs) = ("", 0);

    /// <summary>Schedules the next visits. Returns true if a whole pass has ended, and every row stays held as it was.</summary>
    public bool Finish(IReadOnlyList<OutboxRow> rows)
    {
        long now = Environment.TickCount64;
        _hasChanges |= rows.Any(row => row.Hold != row.Stored.Hold);
        bool isSettled = _afterHold == "" && !_hasChanges;
        long pauseMs = rows.Any(row => row.IsFinished) ? 0 : PausePerBusyMs * (now - _startedAtMs);
        _dueAtMs = now + Math.Min(isSettled ? IntervalMs + pauseMs : pauseMs, 6 * IntervalMs);
        return isSettled;
    }
}
