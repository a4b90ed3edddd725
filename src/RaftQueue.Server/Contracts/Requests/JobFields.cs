using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// The members to include for each job in a listing, as in <c>?fields=state,error</c>. The id is always included.
/// </summary>
public sealed class JobFields
{
    /// <summary>
    /// The maximum size of <c>payloadPreview</c>. It is slightly less than the payload prefix that the state machine returns, so
    /// that the preview can be cut at a UTF-8 character boundary.
    /// </summary>
    internal const int PreviewBytes = JobLimits.PayloadPreviewBytes - 4;

    /// <summary>All selectable members, in the order in which a job is written.</summary>
    private static readonly JsonName[] Members =
    [
        JsonNames.Id,
        JsonNames.Queue,
        .. ContentField.All.Select(JsonNames.Of),
        JsonNames.Attributes,
        JsonNames.State,
        JsonNames.Reason,
        JsonNames.External,
        JsonNames.CompletedBy,
        JsonNames.Priority,
        JsonNames.Attempt,
        JsonNames.MaxAttempts,
        JsonNames.Failures,
        JsonNames.Runs,
        JsonNames.Version,
        JsonNames.Revision,
        JsonNames.CreatedAt,
        JsonNames.RunAt,
        JsonNames.AwaitMessage,
        JsonNames.UnreadMessages,
        JsonNames.ExpiresAt,
        JsonNames.StartedAt,
        JsonNames.FinishedAt,
        JsonNames.Schedule,
        JsonNames.ScheduledFor,
        JsonNames.Parent,
        JsonNames.Predecessor,
        JsonNames.Origin,
        JsonNames.MovedTo,
        JsonNames.Group,
        JsonNames.HoldsGroup,
        JsonNames.Limits,
        JsonNames.Limit,
        JsonNames.UniqueKey,
        JsonNames.Payload,
        JsonNames.PayloadBase64,
        JsonNames.ContentType,
        JsonNames.PayloadPreview,
        JsonNames.Result,
        JsonNames.Progress,
        JsonNames.ResumeState,
        JsonNames.Error,
        JsonNames.CancelRequested,
        JsonNames.Attempts,
        JsonNames.Lease,
    ];

    private static readonly Fields Names = new([.. Members.Select(member => member.ToString())]);

    private readonly HashSet<JsonName> _wanted = [];

    private JobFields() { }

    /// <summary>
    /// The job parts that the state machine must return for the selected fields. The payload and the headers are fetched
    /// together, because a header indicates whether the payload also contains SQS message attributes.
    /// </summary>
    public JobParts Parts =>
        (
            Has(JsonNames.Payload) || Has(JsonNames.PayloadBase64) || Has(JsonNames.Attributes)
                ? JobParts.Payload | JobParts.TagsAndHeaders
                : JobParts.None
        )
        | (Has(JsonNames.PayloadPreview) ? JobParts.PayloadStart : JobParts.None)
        | (
            ContentField.All.Any(one => one.Kind != ContentKind.Text && Has(JsonNames.Of(one)))
                ? JobParts.TagsAndHeaders
                : JobParts.None
        )
        | (Has(JsonNames.Result) ? JobParts.Result : JobParts.None)
        | (Has(JsonNames.Progress) ? JobParts.Progress : JobParts.None)
        | (Has(JsonNames.ResumeState) ? JobParts.ResumeState : JobParts.None)
        | (Has(JsonNames.Error) ? JobParts.Error : JobParts.None)
        | (Has(JsonNames.Attempts) ? JobParts.Attempts : JobParts.None);

    /// <summary>
    /// Parses a comma-separated list of names. An empty list selects only the id. Returns an error message, or null on success.
    /// </summary>
    public static string? TryParse(string text, out JobFields fields)
    {
        fields = new JobFields();
        foreach (string name in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            int member = Names.Find(Encoding.UTF8.GetBytes(name));
            if (member < 0)
                return $"Must be a comma-separated list of these names: {Names}.";
            fields._wanted.Add(Members[member]);
        }

        // Selecting `payload` also selects the fields of a binary payload, `payloadBase64` and `contentType`.
        if (fields.Has(JsonNames.Payload))
            fields._wanted.UnionWith([JsonNames.PayloadBase64, JsonNames.ContentType]);
        return null;
    }

    internal bool Has(JsonName name) => _wanted.Contains(name);
}
