using System.Globalization;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Endpoints;

/// <summary>
/// Builds the problems for enqueues that are rejected for a unique key conflict or a missing dependency, with one error per
/// offending job.
/// </summary>
internal static class EnqueueRejections
{
    /// <summary>Returns the problem for an enqueue that the state machine rejected, or null if it succeeded.</summary>
    public static Problem? Of(in EnqueueOutcome result) =>
        result.Outcome.Code is ResultCode.UniqueConflict or ResultCode.JobNotFound
            ? Rejected(result.Outcome.Code, result.IsSingle, result.ReadRejections())
            : WithHistory(Outcomes.Rejected(result.Outcome.Code), result.HistoryShare);

    private static Problem? WithHistory(Problem? problem, string? share) =>
        problem is null || share is null ? problem : problem with { Detail = $"{problem.Detail} {share}" };

    private static Problem Rejected(ResultCode code, bool isSingle, IEnumerable<(int Job, JobId? Other, ResultCode Code)> jobs)
    {
        bool isMissing = code == ResultCode.JobNotFound;
        string field = isMissing ? "dependsOn" : "unique";
        RequestError[] errors =
        [
            .. from one in jobs.Take(RequestLimits.MaxErrors)
            let pointer = isSingle ? $"/{field}" : string.Create(CultureInfo.InvariantCulture, $"/jobs/{one.Job}/{field}")
            let detail = isMissing ? $"Job {one.Other} does not exist, is no longer retained, or has moved to another queue."
            : one.Other is null ? "An earlier job in this batch holds the key."
            : one.Code == ResultCode.HasMessages ? $"Job {one.Other} holds the key and has messages, so it cannot be replaced."
            : $"Job {one.Other} holds the key."
            select new RequestError(pointer, detail, one.Other?.ToString()),
        ];
        return Outcomes.Rejected(code)! with
        {
            Errors = errors,
            JobId = errors.FirstOrDefault(error => error.JobId is not null)?.JobId,
        };
    }
}
