namespace RaftQueue.Server.Contracts;

/// <summary>The body of a schedule's backfill. Times are Unix ms.</summary>
public sealed class BackfillRequest(RequestScratch scratch, long nowMs) : BodyRequest
{
    /// <summary>A client's clock may be ahead by this much, so that its "now" is accepted.</summary>
    private const long ClockToleranceMs = 1_000;

    private static readonly Fields Names = new("from", "to", "dryRun");

    public long FromMs { get; private set; }

    /// <summary>The exclusive end of the period, which includes no future time.</summary>
    public long ToMs { get; private set; }

    public bool IsDryRun { get; private set; }

    public override bool IsShownInAudit => true;

    public override void Read(scoped ref ValueReader reader)
    {
        RequestErrors errors = scratch.Errors;
        if (!Names.TryOpen(ref reader, errors, null, out ObjectMembers members))
            return;
        (long? fromMs, long? toMs) = (null, null);
        while (members.Next(ref reader, out string name))
        {
            if (name == "from")
                fromMs = FieldReading.Time(ref reader, errors, name);
            else if (name == "to")
                toMs = FieldReading.Time(ref reader, errors, name);
            else
                IsDryRun = FieldReading.Bool(ref reader, errors, name) ?? false;
        }

        if (errors.Any)
            return;
        if (fromMs is null || toMs is null)
            errors.Add(fromMs is null ? "from" : "to", "This field is required.");
        else if (toMs <= fromMs)
            errors.Add("to", "Must be after from.");
        else if (toMs > nowMs + ClockToleranceMs)
            errors.Add("to", "Must not be in the future.");
        else
            (FromMs, ToMs) = (fromMs.Value, Math.Min(toMs.Value, nowMs + 1));
    }
}
