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
                if (item.Rejection is { } rejection)
                    WriteInvalid(reply, rejection);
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
            WriteInvalid(
                reply,
                result.Rejected is { } which ? Explain(result.Rejection, which) : Outcomes.Rejected(result.Rejection)!
            );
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
        if (result.Rejection.DefersItem())
            WriteDeferral(reply, Outcomes.Rejected(result.Rejection)!, result.Rejected);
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
        if (result.ResumeSequence is { } resumeSequence)
            reply.Member("resumeSequence"u8, resumeSequence);
    }

    /// <summary>Describes why a follow-up job, the dependencies of a release or a patch were rejected.</summary>
    private static Problem Explain(ResultCode code, int index)
    {
        string at = index < 0 ? "" : $"/then/{index}";
        return code switch
        {
            _ when index == Jobs.Views.LeaseVerbRow.Patch => Problem.At(
                ProblemCode.WrongState,
                "/resumePatch",
                "The patch does not apply to the job's resume state. Repeat the call with resumeState."
            ),
            ResultCode.JobNotFound => Problem.At(
                ProblemCode.JobNotFound,
                $"{at}/dependsOn",
                "The job does not exist, is no longer retained, or has moved to another queue."
            ),
            ResultCode.ReferencesOtherShard => Invalid(
                $"{at}/dependsOn",
                "The reference names a job whose queue is in a different shard from both this job and the "
                    + "leased job. Put the referenced job into the queue of either of them."
            ),
            ResultCode.WaitsForOtherShard => Invalid(
                $"{at}/queue",
                "A job cannot wait for a new job in another shard. Put the new job into the leased job's queue, or "
                    + "ack the job with a follow-up in the new job's queue that depends on it. An external job can instead be "
                    + "enqueued first and named by its id."
            ),
            ResultCode.WaitsForOrdinaryJob => Invalid(
                $"{at}/dependsOn",
                "In a release with dependsOn, an id must be that of an external job. Create any other job in "
                    + "then, and refer to it as \"#ref\"."
            ),
            ResultCode.WaitsForOwnGroup => Invalid(
                $"{at}/group",
                "The job could not start while the released job, or an ancestor that waits for it, holds its "
                    + "group. Give it another group or queue, or raise the queue's groupConcurrency above 1."
            ),
            ResultCode.WaitsForDuplicate => Invalid(
                $"{at}/unique",
                "In a release with dependsOn, a job may be a duplicate only of an external job. " + "Give it another key."
            ),
            ResultCode.TooManyDependencies => Invalid(
                "/dependsOn",
                $"A job may have at most {JobLimits.MaxDependencies:N0} dependencies, including those of its earlier "
                    + "releases. Wait for fewer jobs, or continue in a follow-up job."
            ),
            ResultCode.UniqueConflict => Rejected($"{at}/unique"),
            _ => Rejected(at),
        };

        static Problem Invalid(string pointer, string detail) => Problem.At(ProblemCode.InvalidRequest, pointer, detail);

        Problem Rejected(string pointer) => Problem.At(Outcomes.Rejected(code)!.Code, pointer, Outcomes.Rejected(code)!.Detail);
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
        if (followUp == Jobs.Views.LeaseVerbRow.EarlierJob)
        {
            reply.Member("detail"u8, $"The outcome of an earlier job of the ordered batch was not applied. {problem.Detail}");
            return;
        }

        reply.Member("detail"u8, $"/then/{followUp}: {problem.Detail}");
        reply.Member("pointer"u8, $"/then/{followUp}");
    }

    private static void WriteInvalid(ReplyWriter reply, Problem problem)
    {
        reply.Member("status"u8, "invalid");
        reply.Member("code"u8, problem.Code.Text);
        reply.Member("detail"u8, problem.Detail);
        if (problem.Errors is [var first, ..])
            reply.Member("pointer"u8, first.Pointer);
    }
}
