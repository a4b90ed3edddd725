using System.Diagnostics;
using RaftQueue.Client;

namespace RaftQueue.TracedWorker;

internal sealed record Parcel(int Order);

internal sealed class ShipHandler : IJobHandler<Parcel>
{
    public Task HandleAsync(Parcel job, JobContext context, CancellationToken cancellationToken)
    {
        Activity span = Activity.Current ?? throw new InvalidOperationException("The handler runs outside a span.");
        var result = new
        {
            Name = span.DisplayName,
            Trace = span.TraceId.ToHexString(),
            Parent = span.ParentSpanId.ToHexString(),
            State = span.TraceStateString,
        };
        context.Outcome = JobOutcome.Done(JsonText.From(result));
        return Task.CompletedTask;
    }
}
