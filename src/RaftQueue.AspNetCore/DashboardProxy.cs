using System.Security.Claims;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;

namespace RaftQueue.AspNetCore;

/// <summary>Checks a request that the application has authorized, and forwards it with the user's permissions.</summary>
internal sealed class DashboardProxy(RaftQueueDashboardOptions options, IHostEnvironment environment)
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

    private readonly NodeForwarder _forwarder = new(options.ClientName);

    public Task ServeAsync(HttpContext http, string template)
    {
        HttpRequest request = http.Request;
        // The dashboard's own URLs are relative. So is this one, because a reverse proxy may have removed a prefix.
        if (template.Length == 0 && (request.PathBase + request.Path).ToUriComponent() is [.., not '/'] own)
        {
            http.Response.Redirect($".{own[own.LastIndexOf('/')..]}/");
            return Task.CompletedTask;
        }

        string value = request.RouteValues[DashboardRoutes.Parameter] as string ?? "";
        if (DashboardRoutes.PathOf(template, value) is not { } path)
            return RejectAsync(http, StatusCodes.Status400BadRequest, "invalid_request", $"'{value}' is not a valid name.");
        // Static files contain no data, and a node serves nothing but public resources to a request that names no user.
        if (!DashboardRoutes.IsApi(path))
            return _forwarder.ForwardAsync(http, path, actAs: null);
        return IsCrossOrigin(request)
            ? RejectAsync(http, StatusCodes.Status403Forbidden, "forbidden", ExplainCrossOrigin(request))
            : ServeApiAsync(http, path);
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

    private async Task ServeApiAsync(HttpContext http, string path)
    {
        DashboardAccess access = await options.AccessProvider(http).ConfigureAwait(false)
            ?? throw new InvalidOperationException(
                "AccessProvider returned null. To deny access, return an empty list of Queues."
            );
        Task response =
            access.Queues.Count == 0
                ? RejectAsync(http, StatusCodes.Status403Forbidden, "forbidden", "You have access to no queue.")
            : path == DashboardRoutes.Application ? DescribeApplicationAsync(http)
            : _forwarder.ForwardAsync(http, path, Describe(access, http.User));
        await response.ConfigureAwait(false);
    }

    private Task DescribeApplicationAsync(HttpContext http)
    {
        string? url = options.ApplicationUrl;
        if (url is ['~', '/', .. var rest])
        {
            // The link is relative to the dashboard's page, because a reverse proxy may have removed a prefix.
            int depth = http.Request.Path.Value.AsSpan().Count('/') - $"/{DashboardRoutes.Application}".AsSpan().Count('/');
            url = string.Concat(Enumerable.Repeat("../", depth)) + rest;
        }

        (http.Response.ContentType, http.Response.Headers.CacheControl) = ("application/json", "no-store");
        var application = new JsonObject
        {
            ["name"] = environment.ApplicationName,
            ["environment"] = environment.EnvironmentName,
            ["url"] = url,
        };
        return http.Response.WriteAsync(application.ToJsonString(), http.RequestAborted);
    }

    private static string ExplainCrossOrigin(HttpRequest request) =>
        request.Headers.ContainsKey("Sec-Fetch-Site")
            ? "Cross-origin requests are not allowed."
            : $"Cross-origin requests are not allowed: the page is from '{request.Headers.Origin}', but the application received "
                + $"the host '{request.Host}'. If a proxy replaces the Host header, make it preserve the header, "
                + "or apply X-Forwarded-Host with UseForwardedHeaders.";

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

    private static bool IsQueueName(string text) =>
        text is not ("" or "." or "..") && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or ':' or '-');

    /// <summary>Returns the value of the header <c>RaftQueue-Act-As</c>.</summary>
    private static string Describe(DashboardAccess access, ClaimsPrincipal user)
    {
        // A pattern may come from a claim, and a comma in it would add another pattern.
        foreach (string queue in access.Queues)
        {
            if (queue != "*" && !IsQueueName(queue.EndsWith('*') ? queue[..^1] : queue))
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
