using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Outbox;

/// <summary>
/// Reports a relay's status to the log, without repeating messages, and as metrics of the <c>RaftQueue.Outbox</c> meter.
/// </summary>
internal sealed class RelayLog(ILogger logger)
{
    public const string Database = "The database";
    public const string Cluster = "The cluster";

    public static readonly TimeSpan LagWarningThreshold = TimeSpan.FromSeconds(30);

    private const long RepeatIntervalMs = 60_000;

    private static readonly Meter Meter = new("RaftQueue.Outbox");
    private static readonly Gauge<double> LagGauge = Meter.CreateGauge<double>(
        "raftqueue.outbox.lag",
        "s",
        "The age of the oldest row in the outbox."
    );
    private static readonly Counter<long> FailedRows = Meter.CreateCounter<long>(
        "raftqueue.outbox.failed",
        "{row}",
        "The number of rows that the cluster rejected."
    );

    private readonly Dictionary<string, HashSet<string>> _causes = new(StringComparer.Ordinal);
    private bool? _isStandby;
    private TimeSpan? _lag;
    private long _lagLoggedAt;

    public void Standby(bool isStandby)
    {
        if (_isStandby == isStandby)
            return;
        _isStandby = isStandby;
        logger.LogInformation(
            "{What}",
            isStandby
                ? "Another relay is active for this outbox; this relay is on standby."
                : "This relay is now active for the outbox."
        );
    }

    public void LeaseNotReleased(string reason) =>
        logger.LogWarning("The relay's lease was not released, so another relay must wait until it expires: {Reason}", reason);

    /// <summary>Logs a warning that a resource that the relay needs is unavailable, once for each cause of an outage.</summary>
    public void Failed(string what, string reason)
    {
        // Ports, durations and counts differ between the attempts.
        string cause = string.Concat(reason.Where(letter => !char.IsAsciiDigit(letter)));
        if (_causes.TryAdd(what, new(StringComparer.Ordinal) { cause }))
            logger.LogWarning("{Resource} cannot be used; retrying: {Reason}", what, reason);
        else if (_causes[what].Add(cause))
            logger.LogWarning("{Resource} still cannot be used: {Reason}", what, reason);
    }

    public void Recovered(string what)
    {
        if (_causes.Remove(what))
            logger.LogInformation("{Resource} can be used again.", what);
    }

    /// <summary>
    /// Records the age of the oldest outbox row as a metric. A high value is logged as a warning, which is repeated every minute
    /// while the value keeps growing.
    /// </summary>
    public void Lag(string database, TimeSpan lag)
    {
        LagGauge.Record(Math.Max(0, lag.TotalSeconds), new KeyValuePair<string, object?>("db.namespace", database));
        if (lag < LagWarningThreshold)
        {
            if (_lag is not null)
                logger.LogInformation("The outbox has caught up.");
            _lag = null;
            return;
        }

        if (_lag is not null && Environment.TickCount64 - _lagLoggedAt < RepeatIntervalMs)
            return;
        if (_lag is null || lag > _lag)
            logger.LogWarning("The oldest row in the outbox has been waiting for {Seconds:0} s.", lag.TotalSeconds);
        _lag = lag;
        _lagLoggedAt = Environment.TickCount64;
    }

    public void RowMoved(OutboxRow row) =>
        logger.LogWarning(
            "The held outbox row {Id} now belongs to another group of queue {Queue}, whose later rows may already have been sent",
            row.Id,
            row.Queue
        );

    public void RowRejected(string database, OutboxRow row)
    {
        FailedRows.Add(1, new KeyValuePair<string, object?>("db.namespace", database));
        logger.LogError(
            "Outbox row {Id} of queue {Queue} was rejected, and is held {With} until it is corrected or deleted: {Reason}",
            row.Id,
            row.Queue,
            row.Hold == row.GroupKey ? "with the later rows of its group" : "alone",
            row.RejectionReason
        );
    }

    public void RowConflicts(string database, OutboxRow row)
    {
        FailedRows.Add(1, new KeyValuePair<string, object?>("db.namespace", database));
        logger.LogError(
            "A job for queue {Queue} was rejected and moved to raftqueue_outbox_failed: {Reason}",
            row.Queue,
            row.Conflict
        );
    }
}
