using System.Collections.Frozen;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Http;

/// <summary>How a request of any protocol is admitted.</summary>
/// <param name="Lane">Its claim on connections and memory.</param>
/// <param name="Route">The name of its <see cref="AdmissionQueue"/>. The number of names must be bounded.</param>
internal readonly record struct RequestClass(WorkLane Lane, string Route)
{
    private const string LeaseRoute = "POST /v1/leases";
    private const string OutcomesRoute = "POST /v1/leases/*";

    /// <summary>Health checks, and the work that the cluster has handed out: outcomes, extensions and state writes.</summary>
    private static readonly FrozenSet<string> ExemptRoutes =
    [
        "GET /healthz/live",
        "GET /healthz/ready",
        "HEAD /healthz/live",
        "HEAD /healthz/ready",
        OutcomesRoute,
        "SQS DeleteMessage",
        "SQS DeleteMessageBatch",
        "SQS ChangeMessageVisibility",
        "SQS ChangeMessageVisibilityBatch",
        "Faktory ACK",
        "Faktory FAIL",
        "Faktory BEAT",
    ];

    /// <summary>A lease request of the HTTP API, which waits for a turn only if its body has no outcomes.</summary>
    public static RequestClass Lease { get; } = new(WorkLane.NewWork, LeaseRoute);

    /// <summary>A request with outcomes, which may lease jobs too.</summary>
    public static RequestClass Outcomes { get; } = new(WorkLane.Finishing, OutcomesRoute);

    /// <summary>Whether the request never waits for a turn.</summary>
    public bool IsExempt => ExemptRoutes.Contains(Route);

    /// <summary>Whether the request reduces a backlog, and is therefore never shed because of another route.</summary>
    public bool IsProtected => Lane == WorkLane.Finishing || Route is LeaseRoute or "SQS ReceiveMessage" or "Faktory FETCH";

    /// <summary>Classifies a request of the HTTP API by its route's pattern. All unknown paths share one name.</summary>
    public static RequestClass Of(HttpContext http, WorkLane lane) =>
        new(
            lane,
            http.GetEndpoint() is RouteEndpoint endpoint
                ? NodeAdmission.RouteOf(HttpMethods.GetCanonicalizedValue(http.Request.Method), endpoint.RoutePattern.RawText)
                : "unknown paths"
        );
}
