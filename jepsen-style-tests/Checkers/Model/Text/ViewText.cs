using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Converts the store's views to simple values and text for comparison with the reference model.</summary>
public static class ViewText
{
    private const string TruncationMarker = " and so on, ";

    public static JobDetails Of(scoped in JobView view)
    {
        List<string> attempts = AttemptsOf(view);
        var dependencies = new List<string>();
        MessagePackReader reader = view.Dependencies;
        for (int i = 0; i < view.DependencyCount; i++)
        {
            Require.Readable(DependencyRow.TryRead(ref reader, out DependencyRow row));
            dependencies.Add(
                Dependency(row.Id.Sequence, row.Id.Shard, row.State, row.IsOpen, Text(row.Result))
                    + Failure(row.Reason, WithoutSlots(Text(row.Error)))
            );
        }

        var dependents = new List<ulong>();
        reader = view.Dependents;
        for (int i = 0; i < view.DependentCount; i++)
        {
            Require.Readable(DependentRow.TryRead(ref reader, out DependentRow row));
            dependents.Add(row.Sequence);
        }

        return new JobDetails
        {
            Sequence = view.Sequence,
            Queue = Text(view.Queue) ?? "",
            Content = PlainContent.Text(PlainContent.Read(view.Content)),
            State = view.State,
            Reason = view.Reason,
            Priority = view.Priority,
            Attempt = view.Attempt,
            Failures = view.Failures,
            MaxAttempts = view.MaxAttempts,
            Runs = view.Runs,
            Version = view.Version,
            CreatedAt = view.CreatedAtMs,
            RunAt = view.RunAtMs,
            StartedAt = view.StartedAtMs,
            FinishedAt = view.FinishedAtMs,
            UniqueKey = Text(view.UniqueKey),
            PayloadKind = view.PayloadKind,
            Payload = view.HasPayload ? PayloadText(view.PayloadKind, view.Payload) : null,
            ContentType = Text(view.ContentType),
            Result = Text(view.Result),
            Progress = Text(view.Progress),
            Error = view.Reason == JobReason.Dependency ? WithoutSlots(Text(view.Error)) : Text(view.Error),
            CancelRequested = view.CancelRequested,
            Attempts = string.Join(";", attempts),
            Lease = view.HasLease ? $"{Text(view.LeaseWorker)}/{view.LeaseFence}/{view.LeaseExpiresAtMs}" : null,
            Schedule = Text(view.Schedule),
            ScheduledFor = view.ScheduledForMs,
            Origin = Reference(view.Origin.Id.Sequence, Text(view.Origin.Queue)),
            MovedTo = Reference(view.MovedTo.Id.Sequence, Text(view.MovedTo.Queue)),
            Group = Text(view.Group),
            Owner = view.Owner,
            Parent = WithoutSlot(view.Parent),
            Revision = view.Revision,
            ResumeState = Text(view.ResumeState),
            IsExternal = view.IsExternal,
            CompletedBy = Text(view.CompletedBy),
            ExpiresAt = view.ExpiresAtMs,
            Predecessor = view.Predecessor?.Sequence,
            HoldsGroup = view.HoldsGroup,
            UnreadMessages = view.UnreadMessages,
            AwaitedMessage = ModelMailbox.Position.Of(view.AwaitMessage),
            Limits = string.Join(' ', Names(view.Limits)),
            HeldBackBy = Text(view.HeldBackBy),
            Dependencies = string.Join("; ", dependencies),
            Dependents = string.Join(' ', dependents),
        };
    }

    private static List<string> AttemptsOf(scoped in JobView view)
    {
        var attempts = new List<string>();
        MessagePackReader reader = view.Attempts;
        for (int i = 0; i < view.AttemptCount; i++)
        {
            Require.Readable(AttemptView.TryRead(ref reader, out AttemptView attempt));
            attempts.Add(
                Attempt(
                    attempt.Attempt,
                    Text(attempt.Worker),
                    attempt.StartedAtMs,
                    attempt.EndedAtMs,
                    attempt.Outcome,
                    Text(attempt.Error),
                    attempt.Count
                )
            );
        }

        return attempts;
    }

    public static string Of(scoped in QueueView view)
    {
        var counts = new List<long>();
        for (int state = 0; state < JobStates.Count; state++)
            counts.Add(view.CountOf((JobState)state));
        var heldBy = new List<(string, long)>();
        for (MessagePackReader rows = view.HeldBy; heldBy.Count < view.HeldByCount; )
        {
            Require.Readable(HeldByRow.TryRead(ref rows, out HeldByRow row));
            heldBy.Add((Encoding.UTF8.GetString(row.Limit), row.Jobs));
        }

        return Queue(
                Encoding.UTF8.GetString(view.Name),
                counts,
                view.OldestReadyAtMs,
                view.EnqueuedTotal,
                view.SucceededTotal,
                view.FailedTotal,
                view.Retrying,
                view.Paused
            )
            + HeldBy(heldBy)
            + ModelSettings.Text(ModelMap.Read(view.Settings))
            + GroupBlocked(view.GroupBlockedSinceMs)
            + Attention(view.HeldGroups, view.JobsWithUnreadMessages);
    }

    internal static string GroupBlocked(long? sinceMs) => sinceMs is null ? "" : $" blocked by a group since {sinceMs}";

    internal static string Attention(long heldGroups, long jobsWithUnreadMessages) =>
        (heldGroups > 0 ? $" held groups {heldGroups}" : "")
        + (jobsWithUnreadMessages > 0 ? $" unread {jobsWithUnreadMessages}" : "");

    internal static string HeldBy(IEnumerable<(string Limit, long Jobs)> rows) =>
        string.Join(',', rows.Select(row => $"{row.Limit}={row.Jobs}")) is { Length: > 0 } text ? $" held by {text}" : "";

    public static string Of(scoped in ScheduleView view) =>
        ModelSchedule.Text(
            Encoding.UTF8.GetString(view.Name),
            view.Number,
            CommandText.Plain(view.Spec),
            view.Tag,
            CommandText.GapOf(view),
            view.Paused,
            view.KnownThroughMs,
            view.Times,
            view.LastSequence,
            view.ErrorAtMs,
            view.Error
        );

    public static string Queue(
        string name,
        IEnumerable<long> counts,
        long? oldest,
        long enqueued,
        long succeeded,
        long failed,
        long retrying,
        bool isPaused
    ) =>
        $"{name} [{string.Join(",", counts)}]{(retrying > 0 ? $" retrying {retrying}" : "")} oldest {oldest} totals "
        + $"{enqueued}/{succeeded}/{failed}{(isPaused ? " paused" : "")}";

    /// <summary>Returns the payload as text. A long binary payload is abbreviated to its prefix, length and checksum.</summary>
    public static string PayloadText(PayloadKind kind, ReadOnlySpan<byte> payload) =>
        kind == PayloadKind.Bytes && payload.Length > JobLimits.MaxInlineBytes
            ? $"{Encoding.UTF8.GetString(payload[..32])}{TruncationMarker}{payload.Length} bytes, "
                + ModelKey.DigestOf(kind, payload)
            : Encoding.UTF8.GetString(payload);

    /// <summary>Returns the digest with which <see cref="PayloadText"/> ends a shortened payload, or else null.</summary>
    internal static string? DigestIn(string? text) =>
        text?.Contains(TruncationMarker, StringComparison.Ordinal) == true ? text[(text.LastIndexOf(' ') + 1)..] : null;

    /// <summary>Returns whether a payload or result is so long that the response to a command omits it.</summary>
    internal static bool IsLong(string text) =>
        text.Contains(TruncationMarker, StringComparison.Ordinal) || Encoding.UTF8.GetByteCount(text) > JobLimits.MaxInlineBytes;

    public static string Attempt(
        long number,
        string? worker,
        long started,
        long? ended,
        AttemptOutcome outcome,
        string? error,
        int count = 1
    ) => $"{number}:{worker}:{started}-{ended}:{outcome}:{error}{(count == 1 ? "" : $" x{count}")}";

    public static string Dependency(ulong sequence, ShardId shard, JobState? state, bool isOpen, string? result) =>
        $"{sequence} of shard {shard.Value} {state}{(isOpen ? " open" : "")}{(result is null ? "" : $": {result}")}";

    internal static string Failure(JobReason reason, string? error) =>
        reason == JobReason.None && error is null ? "" : $" ({reason}: {error})";

    /// <summary>
    /// Replaces each job id in the text with its sequence number, because ids also contain a storage slot that the reference
    /// model does not know.
    /// </summary>
    internal static string? WithoutSlots(string? text) =>
        text is null
            ? null
            : string.Join(
                ' ',
                text.Split(' ')
                    .Select(word => JobId.TryParse(Encoding.UTF8.GetBytes(word), out JobId id) ? $"{id.Sequence}" : word)
            );

    public static JobId? WithoutSlot(JobId? job) => job is { } id ? id with { Slot = 0 } : null;

    public static IReadOnlyList<string> Names(ReadOnlySpan<byte> limits) =>
        limits.IsEmpty ? [] : (string[])ModelMap.ReadValue(limits)!;

    /// <summary>Formats a reference to a job, or returns null if there is no job.</summary>
    public static string? Reference(ulong? sequence, string? queue) => queue is null ? null : $"{sequence} in {queue}";

    public static string? Text(ReadOnlySpan<byte> utf8) => utf8.IsEmpty ? null : Encoding.UTF8.GetString(utf8);
}
