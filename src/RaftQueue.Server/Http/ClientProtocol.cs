using Microsoft.AspNetCore.Http;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>Defines how one kind of client authenticates and receives errors.</summary>
/// <param name="Name">The protocol's name in the log.</param>
/// <param name="HasToken">Returns whether a request carries the given token or one of its browser sessions.</param>
/// <param name="RefuseAsync">Sends an error response in the format that this kind of client expects.</param>
internal sealed record ClientProtocol(
    string Name,
    Func<HttpRequest, AcceptedToken, bool> HasToken,
    Func<HttpContext, Problem, Task> RefuseAsync
)
{
    /// <summary>
    /// RaftQueue's native HTTP API, which authenticates with a bearer token or session cookie and reports errors as RFC 9457
    /// problems.
    /// </summary>
    public static readonly ClientProtocol Api = new(
        "HTTP",
        static (request, accepted) =>
            accepted.Token.MatchesHeader(request.Headers.Authorization) || accepted.Sessions.IsValid(request),
        static (http, problem) =>
        {
            if (problem.Code == ProblemCode.Unauthorized)
                http.Response.Headers.WWWAuthenticate = "Bearer";
            return ReplySender.SendProblemAsync(http.Response, problem);
        }
    );
}
