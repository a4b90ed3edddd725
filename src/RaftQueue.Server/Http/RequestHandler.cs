using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Http;

/// <summary>
/// The pipeline that wraps every endpoint. It authenticates the request, applies the connection and memory limits, and converts
/// failures into error responses.
/// </summary>
internal static class RequestHandler
{
    private static readonly Problem BodyLimitReached = new(
        ProblemCode.Overloaded,
        "This node has reached its memory limit for request bodies, or this token its share of that memory. Retry later."
    );

    private static readonly Problem ConnectionShareUsed = new(
        ProblemCode.Overloaded,
        "This token has used its share of the node's connections. Retry later or use another node. "
            + "Requests that finish work, such as acks, are still accepted."
    );

    private static readonly Problem ConnectionLimitReached = new(
        ProblemCode.Overloaded,
        "Connection limit reached. Retry later or use another node. Requests that finish work, such as acks, are still accepted."
    );

    /// <summary>
    /// Creates an endpoint whose handler either responds and returns null, or returns the problem to respond with. If the
    /// node requires a token, the handler runs only for callers that <paramref name="policy"/> admits.
    /// </summary>
    public static RequestDelegate Handle(
        this ServerContext server,
        AccessPolicy policy,
        WorkLane lane,
        Func<RequestContext, Task<Problem?>> handler
    ) => server.Handle(ClientProtocol.Api, policy, context => new(RequestClass.Of(context.Http, lane)), handler);

    /// <summary>
    /// Creates an endpoint for clients of the given protocol. <paramref name="classify"/> decides how each request is admitted,
    /// and may read the body to do so.
    /// </summary>
    public static RequestDelegate Handle(
        this ServerContext server,
        ClientProtocol protocol,
        AccessPolicy policy,
        Func<RequestContext, ValueTask<RequestClass>> classify,
        Func<RequestContext, Task<Problem?>> handler
    ) =>
        async http =>
        {
            using var context = new RequestContext(http, server);
            http.Features.Set(context);
            OpenConnection? connection = null;
            // A load balancer that forwards TCP can move a client to another node only when the client reconnects.
            if (server.IsAboutToStop)
                http.Response.Headers.Connection = "close";
            server.Enter();
            try
            {
                Problem? problem = await RejectAsync(context, protocol, policy);
                context.Account.ShareName = context.Caller.ShareName ?? "";
                if (problem is null)
                {
                    // When connections run short, the server closes idle ones. Only authenticated requests mark a connection as
                    // in use, because unauthenticated clients could otherwise occupy every connection.
                    if (policy.Roles != Roles.None)
                        connection = http.Features.Get<OpenConnection>();
                    if (connection is not null)
                        Begin(context, connection);
                    if (http.Features.Get<OpenConnection>() is { } open)
                        context.Admission = RequestAdmission.Open(server, open, context.Caller);
                    problem = await AdmitAsync(context, policy, await classify(context), connection, handler);
                }

                if (problem is not null)
                    await SendAsync(context, protocol, policy, problem);
            }
            catch (Exception exception)
            {
                await HandleExceptionAsync(context, protocol, policy, exception);
            }
            finally
            {
                if (context.Audit is { } audit)
                    await audit.RecordAsync();
                connection?.End(server.Clock.MonotonicMicroseconds);
                server.Leave();
            }
        };

    /// <summary>Adds an error body for requests that match no endpoint, because ASP.NET Core only sets the status code.</summary>
    public static void UseForUnmatchedRoutes(IApplicationBuilder app, ServerContext server) =>
        app.Use(next =>
        {
            RequestDelegate unknown = server.Handle(AccessPolicy.AnyToken, WorkLane.Status, DescribeAsync);
            return http => http.GetEndpoint() is RouteEndpoint ? next(http) : unknown(http);

            async Task<Problem?> DescribeAsync(RequestContext context)
            {
                await next(context.Http);
                return Unknown(context.Http);
            }
        });

    private static Problem Unknown(HttpContext http) =>
        http.Response.StatusCode == StatusCodes.Status405MethodNotAllowed
            ? new Problem(
                ProblemCode.MethodNotAllowed,
                $"{http.Request.Path} supports {http.Response.Headers.Allow}, not {http.Request.Method}."
            )
            : new Problem(ProblemCode.NotFound, $"No resource exists at {http.Request.Path}.");

    /// <summary>Checks the host name, token and origin. Returns null if the request is allowed.</summary>
    private static async ValueTask<Problem?> RejectAsync(RequestContext context, ClientProtocol protocol, AccessPolicy policy)
    {
        HttpRequest request = context.Http.Request;
        policy = PolicyOf(request, policy);
        if (await Authentication.IdentifyAsync(context, protocol, policy) is { } unidentified)
            return unidentified;
        // Browsers also send Origin for the dashboard's scripts, which must load in order to show this error.
        if (policy.Roles != Roles.None && IsCrossOrigin(request))
            return new Problem(
                ProblemCode.Forbidden,
                $"Cross-origin requests are not allowed: the page is from '{request.Headers.Origin}', but the node received "
                    + $"the host '{request.Host}'. If a proxy replaces the Host header, make it preserve the header."
            );
        // An image, a frame or a link sends no Origin, but even a read can be expensive, as a backup is.
        if (policy.Roles != Roles.None && request.Headers["Sec-Fetch-Site"] is not ([] or ["same-origin" or "none"]))
            return new Problem(
                ProblemCode.Forbidden,
                "Cross-origin requests are not allowed. To open a link from another site, paste it into the address bar."
            );
        if (policy.Roles != Roles.None && ActingUser.Apply(context) is { } malformed)
            return malformed;
        if (policy.IsAudited && context.Caller != Caller.Anonymous)
            context.Audit = new RequestAudit(context, policy, protocol);
        return null;
    }

    /// <summary>A stale read must not need a leader. A route that has no stale reads rejects the parameter later.</summary>
    private static AccessPolicy PolicyOf(HttpRequest request, AccessPolicy policy) =>
        request.QueryString.HasValue
        && (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method))
        && request.Query["consistency"] == "stale"
            ? policy with
            {
                Check = RevocationCheck.Local,
            }
            : policy;

    private static Task SendAsync(RequestContext context, ClientProtocol protocol, AccessPolicy policy, Problem problem)
    {
        if (problem.Code == ProblemCode.Unauthorized || problem.Code == ProblemCode.Forbidden)
            RequestAudit.NoteDenial(context, policy, protocol, problem);
        context.Audit?.ErrorCode = problem.Code.Text;
        // A client that does not read could otherwise make the node produce and discard results for its pipelined requests.
        if (context.Account.HasDiscarded)
            context.Http.Response.Headers.Connection = "close";
        return protocol.RejectAsync(context.Http, problem);
    }

    private static void Begin(RequestContext context, OpenConnection connection)
    {
        context.Server.Connections.Assign(connection, context.Caller);
        connection.Begin();
        if (connection.IsOverShare)
            context.Http.Response.Headers.Connection = "close";
    }

    private static async Task<Problem?> AdmitAsync(
        RequestContext context,
        AccessPolicy policy,
        RequestClass requestClass,
        OpenConnection? connection,
        Func<RequestContext, Task<Problem?>> handler
    )
    {
        (ServerContext server, HttpRequest request, WorkLane lane) = (context.Server, context.Http.Request, requestClass.Lane);
        if (server.IsRemoved && lane != WorkLane.Status)
            return Outcomes.NotApplied(NotAppliedReason.Removed);
        if (lane == WorkLane.NewWork && connection is not null && !server.MayBeginWork(connection))
        {
            context.Http.Response.Headers.Connection = "close";
            return connection.IsOverShare ? ConnectionShareUsed : ConnectionLimitReached;
        }

        if (requestClass != RequestClass.Lease && !await context.TryEnterAsync(requestClass))
            return NodeAdmission.Rejection;
        // The role is checked after admission, because confirming a token can cost a round trip to the leader.
        if (!await server.Services.Access.TryAdmitAsync(context.Caller, PolicyOf(request, policy)))
            return Authentication.Unconfirmed;
        if (Preconditions.RejectUnsupported(context.Http) is { } unsupported)
            return unsupported;
        long startMs = server.Admission.NowMs;
        using IDisposable? permit = await server.Limiter.AcquireAsync(
            context.Caller,
            context.Http,
            lane,
            mayHaveOutcomes: requestClass.IsExempt || requestClass == RequestClass.Lease
        );
        context.Admission?.ExcludeDelay(server.Admission.NowMs - startMs); // slow uploads may hold the memory
        if (permit is null)
            return BodyLimitReached;
        (ResponseAccount account, string method) = (context.Account, request.Method);
        account.LimitsReads = lane == WorkLane.NewWork && (HttpMethods.IsGet(method) || HttpMethods.IsHead(method));
        Problem? problem = await handler(context);
        while (problem is not null && account is { LimitsReads: true, HasDiscarded: true })
        {
            if (account.HasWaited || !await account.TryWaitAsync(context.Http.RequestAborted))
                return Outcomes.NotApplied(NotAppliedReason.ResponseMemoryFull);
            problem = await handler(context);
        }

        // What a stray node lacks may exist in the real cluster, unless it is the route itself.
        bool isMissing = problem?.Code.Status == StatusCodes.Status404NotFound && context.Http.GetEndpoint() is RouteEndpoint;
        return isMissing && server.Services.IsStray ? Outcomes.Stray : problem;
    }

    /// <summary>Returns whether the request comes from a web page that a different host served.</summary>
    private static bool IsCrossOrigin(HttpRequest request)
    {
        if (request.Headers.Origin.Count == 0)
            return false;
        if (
            !Uri.TryCreate(request.Headers.Origin.ToString(), UriKind.Absolute, out Uri? origin)
            || origin.Scheme is not ("http" or "https")
        )
            return true;
        // The Host header may omit the default port. Infer it from the origin's scheme, because this server's own scheme may be
        // different behind a proxy.
        int port = request.Host.Port ?? (origin.Scheme == "https" ? 443 : 80);
        return port != origin.Port || !string.Equals(origin.Host, request.Host.Host, StringComparison.OrdinalIgnoreCase);
    }

    private static async Task HandleExceptionAsync(
        RequestContext context,
        ClientProtocol protocol,
        AccessPolicy policy,
        Exception exception
    )
    {
        (HttpContext http, ServerContext server) = (context.Http, context.Server);
        Problem? denial = exception is AccessDeniedException denied
            ? new Problem(denied.IsRevoked ? ProblemCode.Unauthorized : ProblemCode.Forbidden, denied.Message)
            : null;
        // A client must not be able to hide a denial by disconnecting.
        if (denial is not null)
            RequestAudit.NoteDenial(context, policy, protocol, denial);
        context.Audit?.ErrorCode ??= ProblemCode.OutcomeUnknown.Text;
        if (http.RequestAborted.IsCancellationRequested || exception is ConnectionResetException or ConnectionAbortedException)
        {
            // The client disconnected, so no response can be delivered. Abort the request, because the server may not have
            // noticed yet and would keep reading the body.
            if (!http.RequestAborted.IsCancellationRequested)
                http.Abort();
            if (server.Logger.IsEnabled(LogLevel.Debug))
            {
                string path = server.Services.Audit.Redact(http.Request.Path);
                ServerLog.ClientLeft(server.Logger, path);
            }

            return;
        }

        Problem problem;
        if (denial is not null)
        {
            problem = denial;
            if (denial.Code == ProblemCode.Unauthorized && !http.Response.HasStarted)
                http.Response.Headers.Connection = "close";
        }
        else if (exception is BadHttpRequestException bad)
        {
            problem = BadRequest(bad);
            http.Response.Headers.Connection = "close";
        }
        else
        {
            ServerLog.RequestFailed(
                server.Logger,
                exception,
                http.Request.Method,
                server.Services.Audit.Redact(http.Request.Path)
            );
            problem = new Problem(
                ProblemCode.Internal,
                "Internal error. This is a bug; see the node's log for details. "
                    + "Check whether the request took effect before retrying it."
            );
        }

        if (http.Response.HasStarted)
            http.Abort();
        else
            await SendAsync(context, protocol, policy, problem);
    }

    /// <summary>Converts an error that the HTTP server detected while reading the body.</summary>
    private static Problem BadRequest(BadHttpRequestException exception) =>
        exception.StatusCode switch
        {
            StatusCodes.Status413PayloadTooLarge => new Problem(
                ProblemCode.PayloadTooLarge,
                "The request body is too large. Split the batch into smaller requests."
            ),
            StatusCodes.Status408RequestTimeout => new Problem(
                ProblemCode.Overloaded,
                "Timed out while reading the request body. Retry the request."
            ),
            _ => Problem.Invalid($"Malformed HTTP request: {exception.Message}"),
        };
}
