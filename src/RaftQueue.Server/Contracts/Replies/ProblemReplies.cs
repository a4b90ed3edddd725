using System.Text.Json.Nodes;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Contracts;

internal static class ProblemReplies
{
    public static byte[] Write(Problem problem) =>
        JsonReply.Write(
            new JsonObject
            {
                ["type"] = $"urn:raftqueue:problem:{problem.Code.Text}",
                ["title"] = problem.Code.Title,
                ["status"] = problem.Code.Status,
                ["detail"] = problem.Detail,
                ["code"] = problem.Code.Text,
                ["retryAfterMs"] = problem.RetryAfterMs,
                ["jobId"] = problem.JobId,
                ["errors"] =
                    problem.Errors.Count == 0
                        ? null
                        : problem.Errors.ToJsonArray(static error => new JsonObject
                        {
                            ["pointer"] = error.Pointer,
                            ["detail"] = error.Detail,
                            ["jobId"] = error.JobId,
                        }),
            }
        );
}
