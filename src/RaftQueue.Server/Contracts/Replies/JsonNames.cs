using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// The member names and fixed string values that describe a job in responses. They are pre-encoded because a lease response
/// contains about 30 of them for each of up to 1,000 jobs.
/// </summary>
internal static class JsonNames
{
    public static readonly JsonName Attempt = new("attempt");
    public static readonly JsonName Attempts = new("attempts");
    public static readonly JsonName Attributes = new("attributes");
    public static readonly JsonName CancelRequested = new("cancelRequested");
    public static readonly JsonName ContentType = new("contentType");
    public static readonly JsonName CreatedAt = new("createdAt");
    public static readonly JsonName Dependencies = new("dependencies");
    public static readonly JsonName ResultOmitted = new("resultOmitted");
    public static readonly JsonName Dependents = new("dependents");
    public static readonly JsonName Duplicate = new("duplicate");
    public static readonly JsonName EndedAt = new("endedAt");
    public static readonly JsonName Error = new("error");
    public static readonly JsonName ExpiresAt = new("expiresAt");
    public static readonly JsonName External = new("external");
    public static readonly JsonName CompletedBy = new("completedBy");
    public static readonly JsonName AwaitMessage = new("awaitMessage");
    public static readonly JsonName Failures = new("failures");
    public static readonly JsonName Fence = new("fence");
    public static readonly JsonName FinishedAt = new("finishedAt");
    public static readonly JsonName Group = new("group");
    public static readonly JsonName HoldsGroup = new("holdsGroup");
    public static readonly JsonName Id = new("id");
    public static readonly JsonName Lease = new("lease");
    public static readonly JsonName Limit = new("limit");
    public static readonly JsonName Limits = new("limits");
    public static readonly JsonName MaxAttempts = new("maxAttempts");
    public static readonly JsonName Parent = new("parent");
    public static readonly JsonName Revision = new("revision");
    public static readonly JsonName MovedTo = new("movedTo");
    public static readonly JsonName Open = new("open");
    public static readonly JsonName Origin = new("origin");
    public static readonly JsonName Outcome = new("outcome");
    public static readonly JsonName Payload = new("payload");
    public static readonly JsonName PayloadBase64 = new("payloadBase64");
    public static readonly JsonName PayloadBytes = new("payloadBytes");
    public static readonly JsonName PayloadPreview = new("payloadPreview");
    public static readonly JsonName Predecessor = new("predecessor");
    public static readonly JsonName Priority = new("priority");
    public static readonly JsonName Progress = new("progress");
    public static readonly JsonName Queue = new("queue");
    public static readonly JsonName Reason = new("reason");
    public static readonly JsonName RemainingMs = new("remainingMs");
    public static readonly JsonName Replaced = new("replaced");
    public static readonly JsonName Result = new("result");
    public static readonly JsonName ResumeState = new("resumeState");
    public static readonly JsonName RunAt = new("runAt");
    public static readonly JsonName Runs = new("runs");
    public static readonly JsonName Schedule = new("schedule");
    public static readonly JsonName ScheduledFor = new("scheduledFor");
    public static readonly JsonName StartedAt = new("startedAt");
    public static readonly JsonName State = new("state");
    public static readonly JsonName Token = new("token");
    public static readonly JsonName UniqueKey = new("uniqueKey");
    public static readonly JsonName UnreadMessages = new("unreadMessages");
    public static readonly JsonName Version = new("version");
    public static readonly JsonName Worker = new("worker");

    private static readonly JsonName[] ContentFields = [.. ContentField.All.Select(field => new JsonName(field.Name))];
    private static readonly JsonName[] States =
    [
        .. Enumerable.Range(0, JobStates.Count).Select(i => new JsonName(((JobState)i).Text())),
    ];
    private static readonly JsonName[] Outcomes =
    [
        .. Enumerable.Range(0, (int)AttemptOutcome.Cancelled + 1).Select(i => new JsonName(((AttemptOutcome)i).Text())),
    ];

    public static JsonName Of(ContentField field) => ContentFields[field.Number];

    public static JsonName Of(JobState state) => States[(int)state];

    public static JsonName Of(AttemptOutcome outcome) => Outcomes[(int)outcome < Outcomes.Length ? (int)outcome : 0];
}
