using System.Security.Claims;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace RaftQueue.AspNetCore;

/// <summary>Checks a request that the application has authorized, and forwards it with the user's permissions.</summary>
internal sealed class DashboardProxy(Func<ClaimsPrincipal, DashboardAccess> accessOf, NodeForwarder forwarder)
{
    private const int MaxEscapedNameLength = 400;

    private static readonly string[] NameClaims =
    [
        "preferred_username",
        ClaimTypes.Email,
        "email",
        ClaimTypes.NameIdentifier,
        "sub",
    ];

    public Task ServeAsync(HttpContext http, string template)
    {
        HttpRequest request = http.Request;
        // The dashboard's own URLs are relative. So is this one, because a reverse proxy may have removed a prefix.
        if (template.Length == 0 && (request.PathBase + request.Path).ToUriComponent() is [.., not '/'] own)
        {
            http.Response.Redirect($".{own[own.LastIndexOf('/')..]}/");
            return Task.CompletedTask;
        }

        // A link on another site may open the dashboard, whose first page has no data.
        if (template.Length > 0 && IsCrossOrigin(request))
            return RejectAsync(http, StatusCodes.Status403Forbidden, "forbidden", "Cross-origin requests are not allowed.");
        if (DashboardRoutes.PathOf(template, request.RouteValues[DashboardRoutes.Parameter] as string ?? "") is not { } path)
            return RejectAsync(
                http,
                StatusCodes.Status400BadRequest,
                "invalid_request",
                "A name may contain only A-Z, a-z, 0-9 and . _ : -"
            );
        DashboardAccess access = accessOf(http.User);
        return access.Queues.Count == 0
            ? RejectAsync(http, StatusCodes.Status403Forbidden, "forbidden", "You have access to no queue.")
            : forwarder.ForwardAsync(http, path, Describe(access, http.User));
    }

    public static Task RejectAsync(HttpContext http, int status, string code, string detail)
    {
        (http.Response.StatusCode, http.Response.ContentType) = (status, "application/problem+json");
        var problem = new JsonObject
        {
            ["status"] = status,
            ["code"] = code,
            ["detail"] = detail,
        };
        return http.Response.WriteAsync(problem.ToJsonString(), http.RequestAborted);
    }

    /// <summary>
    /// Applies the rule of Go's <c>http.CrossOriginProtection</c>, but also to reads, because the application's CORS policy may
    /// be permissive. Browsers send <c>Sec-Fetch-Site</c> only over HTTPS and to localhost.
    /// </summary>
    private static bool IsCrossOrigin(HttpRequest request)
    {
        if (request.Headers.TryGetValue("Sec-Fetch-Site", out var site))
            return site.ToString() is not ("same-origin" or "none");
        return request.Headers.Origin.Count > 0
            && !(
                Uri.TryCreate(request.Headers.Origin, UriKind.Absolute, out Uri? origin)
                && string.Equals(origin.Authority, request.Host.Value, StringComparison.OrdinalIgnoreCase)
            );
    }

    /// <summary>Returns the value of the header <c>RaftQueue-Act-As</c>.</summary>
    private static string Describe(DashboardAccess access, ClaimsPrincipal user)
    {
        // A pattern may come from a claim, and a comma in it would add another pattern.
        foreach (string queue in access.Queues)
        {
            if (queue != "*" && !DashboardRoutes.IsName(queue.EndsWith('*') ? queue[..^1] : queue))
                throw new InvalidOperationException($"'{queue}' is neither a queue name nor a prefix followed by '*'.");
        }

        string roles = (access.CanOperate, access.CanEdit) switch
        {
            (false, false) => "read",
            (true, false) => "read,operate",
            (true, true) => "read,operate,enqueue",
            (false, true) => throw new InvalidOperationException("DashboardAccess.CanEdit requires CanOperate."),
        };
        string?[] names = [access.UserName, user.Identity?.Name, .. NameClaims.Select(claim => user.FindFirst(claim)?.Value)];
        string name = Array.Find(names, each => !string.IsNullOrEmpty(each)) ?? "anonymous";
        while (Uri.EscapeDataString(name).Length > MaxEscapedNameLength)
            name = name[..Math.Min(name.Length - 1, MaxEscapedNameLength)];
        return $"{Uri.EscapeDataString(name)};{roles};{string.Join(',', access.Queues)};{access.CanReadPayloads}";
    }
}
