using Microsoft.AspNetCore.Http;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>Defines how one kind of client authenticates and receives errors.</summary>
/// <param name="Name">The protocol's name in the log.</param>
/// <param name="TokenOf">Returns the token that a request carries, or an empty span.</param>
/// <param name="AcceptsSessions">Whether a session cookie can take the place of the token.</param>
/// <param name="RejectAsync">Sends an error response in the format that this kind of client expects.</param>
internal sealed record ClientProtocol(
    string Name,
    Func<HttpRequest, ReadOnlySpan<char>> TokenOf,
    bool AcceptsSessions,
    Func<HttpContext, Problem, Task> RejectAsync
)
{
    private const string Scheme = "Bearer ";

    /// <summary>
    /// RaftQueue's native HTTP API, which authenticates with a bearer token or session cookie and reports errors as RFC 9457
    /// problems.
    /// </summary>
    public static readonly ClientProtocol Api = new(
        "HTTP",
        static request => request.Headers.Authorization is [{ } text] ? BearerToken(text) : default,
        AcceptsSessions: true,
        static (http, problem) =>
        {
            if (problem.Code == ProblemCode.Unauthorized)
                http.Response.Headers.WWWAuthenticate = "Bearer";
            return ReplySender.SendProblemAsync(http.Response, problem);
        }
    );

    public static ReadOnlySpan<char> BearerToken(ReadOnlySpan<char> authorization) =>
        authorization.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? authorization[Scheme.Length..].Trim(' ') : default;
}
