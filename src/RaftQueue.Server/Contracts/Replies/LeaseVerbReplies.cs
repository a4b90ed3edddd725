using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Writes the response to an ack, nack, extend, release or reschedule request, with one result per lease token.
/// </summary>
internal static class LeaseVerbReplies
{
    /// <summary>
    /// Writes the <c>results</c> array with one entry per token, in the order of the given operations (ack, nack and so on).
    /// </summary>
    public static void Write(ReplyWriter reply, IEnumerable<(LeaseVerbRequest Request, LeaseVerbResults Results)> verbs)
    {
        reply.BeginArray("results"u8);
        foreach ((LeaseVerbRequest request, LeaseVerbResults results) in verbs)
        {
            for (int i = 0; i < request.Items.Count; i++)
            {
                LeaseVerbItem item = request.Items[i];
                reply.BeginObject();
                reply.Member("token"u8, request.Texts.WrittenSpan.Slice(item.Start, item.Length));
                if (item.Refusal is { } refusal)
                    WriteInvalid(reply, refusal);
                else
                    WriteResult(reply, results.Verb, results.Tokens[i]);
                reply.EndObject();
            }
        }

        reply.EndArray();
    }

    private static void WriteResult(ReplyWriter reply, LeaseVerb verb, in LeaseVerbResult result)
    {
        if (result.State == LeaseVerbState.Invalid)
        {
            Problem problem = Outcomes.Refused(result.Refusal)!;
            string what =
                result.Refusal == ResultCode.JobNotFound
                    ? "/dependsOn: The job does not exist, is no longer retained, or has moved to another queue."
                    : $": {problem.Detail}";
            WriteInvalid(reply, result.Refused is { } which ? new Problem(problem.Code, $"/then/{which}{what}") : problem);
            return;
        }

        reply.Member(
            "status"u8,
            result.State switch
            {
                LeaseVerbState.Ok => "ok",
                LeaseVerbState.LeaseLost => "lease_lost",
                LeaseVerbState.NotApplied => "not_applied",
                _ => "unknown",
            }
        );
        if (result.Refusal.IsQuotaExceeded())
            WriteDeferral(reply, Outcomes.Refused(result.Refusal)!, result.Refused);
        if (result.FollowUps is { } ids)
            WriteIds(reply, ids);
        if (result.MayFinish)
            reply.Member("mayFinish"u8, true);
        if (verb != LeaseVerb.Extend || result.State != LeaseVerbState.Ok)
            return;
        reply.Name("expiresAt"u8);
        reply.Time(result.ExpiresAtMs);
        reply.Member("remainingMs"u8, result.RemainingMs);
        if (result.CancelRequested)
            reply.Member("cancelRequested"u8, true);
    }

    /// <summary>
    /// Writes the ids of the follow-up jobs. The id is null for a job in another shard, which assigns the id itself.
    /// </summary>
    private static void WriteIds(ReplyWriter reply, IReadOnlyList<string?> ids)
    {
        reply.BeginArray("then"u8);
        foreach (string? id in ids)
        {
            if (id is null)
                reply.Null();
            else
                reply.Value(id);
        }

        reply.EndArray();
    }

    private static void WriteDeferral(ReplyWriter reply, Problem problem, int? followUp)
    {
        reply.Member("retryAfterMs"u8, problem.RetryAfterMs!.Value);
        reply.Member("code"u8, problem.Code.Text);
        reply.Member("detail"u8, $"/then/{followUp}: {problem.Detail}");
    }

    private static void WriteInvalid(ReplyWriter reply, Problem problem)
    {
        reply.Member("status"u8, "invalid");
        reply.Member("code"u8, problem.Code.Text);
        reply.Member("detail"u8, problem.Detail);
    }
}
