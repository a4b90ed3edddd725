using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;
using RaftQueue.Sqs;

namespace RaftQueue.Server.Endpoints;

/// <summary><c>POST /</c> and <c>POST /{account}/{queue}</c>: the endpoints for Amazon SQS clients.</summary>
internal static class SqsEndpoint
{
    /// <summary>
    /// The maximum size of a form body that is read before admission control. The older SQS query protocol names the action in
    /// the body, and the action determines the request's admission class (<see cref="WorkLane"/>). A larger form is treated as
    /// new work without being read.
    /// </summary>
    private const int ShortFormBytes = 16 * 1024;

    private const int AccountDigits = 12;
    private const string TargetHeader = "X-Amz-Target";
    private const string CredentialStart = "Credential=";

    private static readonly ClientProtocol Protocol = new(
        "SQS",
        static request => AccessKeyId(request.Headers.Authorization.ToString()),
        AcceptsSessions: false,
        static (http, problem) => WriteAsync(http, SqsFrontEnd.Reject(TargetOf(http), http.TraceIdentifier, ErrorOf(problem)))
    );

    /// <summary>The front end applies the policy of the action, which is only known once the body has been read.</summary>
    private static readonly AccessPolicy Policy = new(Roles.Any, RevocationCheck.Deferred);

    public static void Map(WebApplication app, ServerContext server)
    {
        RequestLimits limits = server.Limits;
        var sqsLimits = new SqsLimits
        {
            MessageBytes = limits.PayloadBytes,
            Messages = Math.Min(limits.BatchJobs, limits.LeaseJobs),
            ReceivedBytes = limits.LeaseBytes,
            WaitMs = limits.WaitMs,
            MinLeaseMs = limits.MinLeaseMs,
            MaxLeaseMs = limits.MaxLeaseMs,
        };
        var frontEnd = new SqsFrontEnd(new RetryingRequests(server.Services, server.Clock, server.Stopping), sqsLimits);
        RequestDelegate handler = server.Handle(Protocol, Policy, ClassifyAsync, context => HandleAsync(context, frontEnd));
        app.MapPost("/", handler);
        // Use middleware instead of a route. A route with this pattern would also match HTTP API paths, which could then no
        // longer report their allowed methods.
        app.Use(next =>
            http => HttpMethods.IsPost(http.Request.Method) && QueueOf(http.Request.Path) is not null ? handler(http) : next(http)
        );
    }

    /// <summary>Returns the queue name that follows a twelve-digit account in the path, or null for any other path.</summary>
    internal static string? QueueOf(PathString path)
    {
        string text = path.Value ?? "";
        bool hasAccount =
            text.Length > AccountDigits + 2
            && text[AccountDigits + 1] == '/'
            && !text.AsSpan(1, AccountDigits).ContainsAnyExceptInRange('0', '9');
        return hasAccount ? text[(AccountDigits + 2)..] : null;
    }

    /// <summary>
    /// Returns the access key id from an <c>Authorization</c> header: <c>Credential=ID/date/region/service/aws4_request</c>. The
    /// id may contain slashes.
    /// </summary>
    internal static ReadOnlySpan<char> AccessKeyId(ReadOnlySpan<char> authorization)
    {
        int start = authorization.IndexOf(CredentialStart, StringComparison.Ordinal);
        if (start < 0)
            return default;
        ReadOnlySpan<char> id = authorization[(start + CredentialStart.Length)..];
        int end = id.IndexOfAny(',', ' ');
        if (end >= 0)
            id = id[..end];
        // The credential of a multi-region AWS signature (AWS4-ECDSA) has no region, so it has one part fewer.
        for (int parts = authorization.StartsWith("AWS4-ECDSA", StringComparison.Ordinal) ? 3 : 4; parts > 0; parts--)
            id = id[..Math.Max(0, id.LastIndexOf('/'))];
        return id;
    }

    internal static RequestClass Classify(string? target, ReadOnlySpan<byte> form) =>
        SqsFrontEnd.ActionOf(target, form) is var (name, isFinishing)
            ? new(isFinishing ? WorkLane.Finishing : WorkLane.NewWork, $"SQS {name}")
            : new(WorkLane.NewWork, "SQS forms");

    private static async ValueTask<RequestClass> ClassifyAsync(RequestContext context)
    {
        string? target = TargetOf(context.Http);
        if (target is null)
        {
            // The request has not passed admission control yet, so do not read a long body or one of unknown length here;
            // classify the request as new work. The handler reads the body later and enforces the size limit.
            if (!(context.Http.Request.ContentLength <= Math.Min(ShortFormBytes, context.Server.Limits.BodyBytes)))
                return Classify(target, form: default);
            await context.ReadBodyAsync();
        }

        return Classify(target, context.Scratch.Body.WrittenSpan);
    }

    private static async Task<Problem?> HandleAsync(RequestContext context, SqsFrontEnd frontEnd)
    {
        HttpRequest http = context.Http.Request;
        if (context.Scratch.Body.Length == 0 && await context.ReadBodyAsync() is { } readError)
            return readError;
        var request = new SqsRequest
        {
            Caller = context.Caller,
            Target = TargetOf(context.Http),
            Body = context.Scratch.Body.Detach(),
            Queue = QueueOf(http.Path),
            BaseAddress = $"{http.Scheme}://{http.Host}",
            InvocationId = (string?)http.Headers["amz-sdk-invocation-id"] ?? http.Headers["aws-sdk-invocation-id"],
            Worker = RequestAudit.AddressOf(context.Http.Connection.RemoteIpAddress),
            RequestId = context.Http.TraceIdentifier,
        };
        context.ReleaseScratch();
        await WriteAsync(context.Http, await frontEnd.HandleAsync(request, context.Http.RequestAborted));
        return null;
    }

    private static string? TargetOf(HttpContext http) =>
        http.Request.Headers.TryGetValue(TargetHeader, out var target) ? target.ToString() : null;

    private static Task WriteAsync(HttpContext http, SqsReply reply)
    {
        foreach ((string name, string value) in reply.Headers)
            http.Response.Headers[name] = value;
        return ReplySender.SendAsync(http.Response, reply.Status, reply.ContentType, reply.Body);
    }

    /// <summary>
    /// Converts a problem to an SQS error, for requests that the server rejects before they reach the SQS front end or that fail
    /// in it.
    /// </summary>
    private static SqsError ErrorOf(Problem problem) =>
        problem.Code.Status switch
        {
            StatusCodes.Status401Unauthorized => SqsError.Unauthorized(problem.Detail),
            StatusCodes.Status403Forbidden => SqsError.AccessDenied(problem.Detail),
            StatusCodes.Status429TooManyRequests or StatusCodes.Status503ServiceUnavailable => SqsError.Unavailable(
                problem.Detail
            ),
            StatusCodes.Status500InternalServerError => new SqsError(500, "InternalFailure", problem.Detail),
            _ => SqsError.Invalid(problem.Detail),
        };
}
