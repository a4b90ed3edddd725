using RaftQueue.JobService;
using RaftQueue.Sqs.Actions;
using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs;

/// <summary>
/// Serves Amazon SQS clients in both SQS protocols: AWS JSON 1.0 and the older query protocol (forms and XML). Messages are
/// stored as ordinary jobs. Thread-safe.
/// </summary>
/// <param name="requests">Submits requests to the local node.</param>
/// <param name="limits">The limits on client requests.</param>
public sealed class SqsFrontEnd(RetryingRequests requests, SqsLimits limits)
{
    private const string TargetPrefix = "AmazonSQS.";

    private readonly Cluster _cluster = new(requests);

    /// <summary>
    /// Returns the name of a request's action and whether it finishes work or frees capacity, as DeleteMessage does, or null for
    /// an unknown action. The action is taken from the JSON protocol's target header or, if there is none, from the form.
    /// </summary>
    public static (string Name, bool IsFinishing)? ActionOf(string? target, ReadOnlySpan<byte> form) =>
        NameOf(target, form) is { } name && SqsAction.Named(name) is { } action ? (action.Name, action.IsFinishing) : null;

    /// <summary>
    /// Creates an SQS error response: JSON if the request had an <c>X-Amz-Target</c> header (<paramref name="target"/>), and XML
    /// otherwise.
    /// </summary>
    public static SqsReply Reject(string? target, string requestId, SqsError error)
    {
        SqsReply reply = target is null ? XmlReplyWriter.Write(requestId, error) : JsonReplyWriter.Write(requestId, error);
        if (error.RetryAfterMs is not { } milliseconds)
            return reply;
        return reply with
        {
            Headers =
            [
                .. reply.Headers,
                KeyValuePair.Create("Retry-After", FormattableString.Invariant($"{Math.Max(1, (milliseconds + 999) / 1000)}")),
                KeyValuePair.Create("x-amz-retry-after", FormattableString.Invariant($"{milliseconds}")),
            ],
        };
    }

    /// <summary>Executes a request. Throws only because of a bug or when <paramref name="callerGone"/> is cancelled.</summary>
    public async Task<SqsReply> HandleAsync(SqsRequest request, CancellationToken callerGone)
    {
        ArgumentNullException.ThrowIfNull(request);
        try
        {
            string name = NameOf(request.Target, request.Body.Span)
                ?? throw new SqsException(new SqsError(400, "MissingAction", "The request must contain the parameter Action."));
            SqsAction action = SqsAction.Named(name)
                ?? throw new SqsException(
                    new SqsError(400, "InvalidAction", $"The action {MessageText.Sanitize(name)} is not supported.")
                );
            RequestFields fields = request.Target is null ? FormFields.Parse(request.Body.Span) : JsonFields.Parse(request.Body);
            Action<ReplyWriter> reply = await RunAsync(action, new ActionContext(_cluster, limits, request, fields, callerGone));
            return request.Target is null
                ? XmlReplyWriter.Write(name, request.RequestId, reply)
                : JsonReplyWriter.Write(request.RequestId, reply);
        }
        catch (SqsException exception)
        {
            // What a stray node lacks may exist in the real cluster.
            bool isMissing = exception.Error.Name is "QueueDoesNotExist" or "ResourceNotFoundException";
            return Reject(
                request.Target,
                request.RequestId,
                isMissing && requests.Services.IsStray ? SqsError.Stray : exception.Error
            );
        }
    }

    /// <summary>Admits and executes an action, and records it in the audit log if it is privileged or was denied.</summary>
    private async Task<Action<ReplyWriter>> RunAsync(SqsAction action, ActionContext context)
    {
        string outcome = "outcome_unknown";
        try
        {
            // Even a lookup may ask the leader or make its queue permanent, so an anonymous one needs a node that has caught up.
            AccessPolicy policy =
                context.Caller == Caller.Anonymous ? action.Policy with { Check = RevocationCheck.Leader } : action.Policy;
            if (!await requests.TryAdmitAsync(context.Caller, policy, context.CallerGone))
                throw new SqsException(SqsError.NoLeader);
            Parameters.CheckRequest(action.Name, context.Fields);
            Action<ReplyWriter> reply = await action.RunAsync(context);
            outcome = context.IsDenied ? SqsError.AccessDenied("").Name : AuditService.Success;
            return reply;
        }
        catch (AccessDeniedException denied)
        {
            SqsError error = denied.IsRevoked ? SqsError.Unauthorized(denied.Message) : SqsError.AccessDenied(denied.Message);
            (outcome, context.IsDenied) = (error.Name, true);
            throw new SqsException(error);
        }
        catch (SqsException exception)
        {
            outcome = exception.Error.Name;
            context.IsDenied |= exception.Error is { Status: 403, Name: not "OverLimit" };
            throw;
        }
        finally
        {
            if (action.Policy.IsAudited || context.IsDenied)
            {
                var audited = new AuditedRequest("SQS", context.Request.Worker, action.Name, context.DescribeTarget(action.Name))
                {
                    IsDenied = context.IsDenied,
                };
                await requests.Services.Audit.RecordAsync(context.Caller, action.Policy, audited, outcome);
            }
        }
    }

    private static string? NameOf(string? target, ReadOnlySpan<byte> form) =>
        target is null ? FormFields.FindAction(form)
        : target.StartsWith(TargetPrefix, StringComparison.Ordinal) ? target[TargetPrefix.Length..]
        : target;
}
