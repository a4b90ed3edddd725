using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Http;
using RaftQueue.JobService;

namespace RaftQueue.Server.Http;

/// <summary>Records one request in the audit log: before its response starts, or when it ends without a response.</summary>
internal sealed class RequestAudit
{
    private readonly RequestContext _context;
    private readonly AccessPolicy _policy;
    private bool _isRecorded;

    public RequestAudit(RequestContext context, AccessPolicy policy)
    {
        (_context, _policy) = (context, policy);
        context.Http.Response.OnStarting(RecordAsync);
    }

    /// <summary>What the request's body selected or set. See <see cref="Contracts.BodyRequest.IsShownInAudit"/>.</summary>
    public string Detail { get; set; } = "";

    /// <summary>The code of the problem with which the request failed, if any.</summary>
    public string? ErrorCode { get; set; }

    /// <summary>Formats a client's address for the audit log. Returns an empty string if it is unknown.</summary>
    public static string AddressOf(IPAddress? address) =>
        (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "";

    /// <summary>Records the request, unless that has already happened.</summary>
    public Task RecordAsync()
    {
        if (_isRecorded)
            return Task.CompletedTask;
        _isRecorded = true;
        HttpContext http = _context.Http;
        // The query is rebuilt from its parameters, so that padding cannot push one out of the shortened entry.
        string action = $"{http.Request.Method} {http.Request.Path.Value}{QueryString.Create(http.Request.Query).Value}";
        int status = http.Response.StatusCode;
        return _context.Services.Audit.RecordAsync(
            _context.Caller,
            _policy,
            new AuditedRequest(ClientProtocol.Api.Name, AddressOf(http.Connection.RemoteIpAddress), action, Detail),
            ErrorCode ?? (status < StatusCodes.Status400BadRequest ? "ok" : status.ToString(CultureInfo.InvariantCulture))
        );
    }
}
