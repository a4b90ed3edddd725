using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>Records one request in the audit log: before its response starts, or when it ends without a response.</summary>
internal sealed class RequestAudit
{
    private readonly RequestContext _context;
    private readonly AccessPolicy _policy;
    private readonly ClientProtocol _protocol;
    private bool _isDenied;
    private bool _isRecorded;

    public RequestAudit(RequestContext context, AccessPolicy policy, ClientProtocol protocol)
    {
        (_context, _policy, _protocol) = (context, policy, protocol);
        if (!context.Http.Response.HasStarted)
            context.Http.Response.OnStarting(RecordAsync);
    }

    /// <summary>
    /// What the request's body selected or set (see <see cref="BodyRequest.IsShownInAudit"/>), or why the request was denied.
    /// </summary>
    public string Detail { get; set; } = "";

    /// <summary>The code of the problem with which the request failed, if any.</summary>
    public string? ErrorCode { get; set; }

    /// <summary>Formats a client's address for the audit log. Returns an empty string if it is unknown.</summary>
    public static string AddressOf(IPAddress? address) =>
        (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "";

    /// <summary>Audits a request that needs the <c>admin</c> role because of its body, although its route does not.</summary>
    public static void NoteDeadJobs(RequestContext context) =>
        context.Audit = new RequestAudit(context, AccessPolicy.Admin, ClientProtocol.Api) { Detail = "Enqueues a dead job." };

    /// <summary>Audits a request whose response is 200 although some of its lease tokens were rejected.</summary>
    public static void NoteForbiddenLeases(RequestContext context) =>
        NoteDenial(
            context,
            AccessPolicy.Work,
            ClientProtocol.Api,
            new Problem(ProblemCode.Forbidden, "A lease in this request is outside the queues of the token.")
        );

    /// <summary>Audits a request that failed with 401 or 403, whatever its policy is.</summary>
    public static void NoteDenial(RequestContext context, AccessPolicy policy, ClientProtocol protocol, Problem problem)
    {
        RequestAudit audit = context.Audit ??= new RequestAudit(context, policy, protocol) { Detail = problem.Detail };
        (audit.ErrorCode, audit._isDenied) = (problem.Code.Text, true);
    }

    /// <summary>Records the request, unless that has already happened.</summary>
    public Task RecordAsync()
    {
        if (_isRecorded)
            return Task.CompletedTask;
        _isRecorded = true;
        HttpContext http = _context.Http;
        AuditService audit = _context.Services.Audit;
        string action = $"{http.Request.Method} {http.Request.Path.Value}";
        var request = new AuditedRequest(_protocol.Name, AddressOf(http.Connection.RemoteIpAddress), action);
        if (_context.Caller == Caller.Anonymous && ErrorCode == ProblemCode.Unauthorized.Text)
            return audit.RecordUnidentifiedAsync(_policy, request);
        int status = http.Response.StatusCode;
        return audit.RecordAsync(
            _context.Caller,
            _policy,
            request with
            {
                // The query of a read may contain payload text. Any other is rebuilt from its parameters, so that padding
                // cannot push one out of the shortened entry.
                Action = _policy.IsAudited ? action + QueryString.Create(http.Request.Query).Value : action,
                Operation = OperationOf(http),
                Detail = Detail,
                IsDenied = _isDenied,
            },
            ErrorCode
                ?? (
                    status < StatusCodes.Status400BadRequest
                        ? AuditService.Success
                        : status.ToString(CultureInfo.InvariantCulture)
                )
        );
    }

    private static string OperationOf(HttpContext http) =>
        http.GetEndpoint() is RouteEndpoint route
            ? $"{HttpMethods.GetCanonicalizedValue(http.Request.Method)} {route.RoutePattern.RawText}"
            : "various requests";
}
