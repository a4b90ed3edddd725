using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace RaftQueue.Client;

/// <summary>
/// Spans and metrics that follow the OpenTelemetry messaging conventions, under the name <c>RaftQueue.Client</c>. Without a
/// listener nothing is recorded, but the caller's trace context is still propagated to the worker.
/// </summary>
internal static class Telemetry
{
    public const string Name = "RaftQueue.Client";
    public const string JobTypeTag = "raftqueue.job.type";

    private const string TraceParent = "traceparent";
    private const string TraceState = "tracestate";
    private static readonly ActivitySource Source = new(Name);
    private static readonly Meter Meter = new(Name);
    private static readonly Counter<long> Sent = Meter.CreateCounter<long>(
        "messaging.client.sent.messages",
        "{message}",
        "Jobs enqueued."
    );
    private static readonly Counter<long> Consumed = Meter.CreateCounter<long>(
        "messaging.client.consumed.messages",
        "{message}",
        "Jobs leased and started."
    );
    private static readonly Histogram<double> Handled = Meter.CreateHistogram<double>(
        "messaging.process.duration",
        "s",
        "Duration of job handlers.",
        tags: null,
        // The default boundaries are meant for milliseconds.
        new()
        {
            HistogramBucketBoundaries =
            [
                0.005,
                0.01,
                0.025,
                0.05,
                0.075,
                0.1,
                0.25,
                0.5,
                0.75,
                1,
                2.5,
                5,
                7.5,
                10,
                30,
                60,
                120,
                300,
                600,
                1800,
                3600,
            ],
        }
    );

    /// <summary>Whether any listener receives the spans or metrics of enqueues.</summary>
    public static bool RecordsSends => Source.HasListeners() || Sent.Enabled;

    /// <summary>Whether any listener receives the spans or metrics of handlers.</summary>
    public static bool RecordsHandlers => Source.HasListeners() || Consumed.Enabled || Handled.Enabled;

    /// <summary>Starts a span for an enqueue, or returns null if there is no listener.</summary>
    public static Activity? StartSend(string queue) => Start("send", queue, ActivityKind.Producer, parent: default);

    /// <summary>Adds the current trace context to the job's headers, unless the job already has one.</summary>
    public static NewJob WithTrace(NewJob job)
    {
        if (
            Activity.Current is not { IdFormat: ActivityIdFormat.W3C, Id: { } id } span
            || job.Headers?.ContainsKey(TraceParent) == true
        )
            return job;
        job = job.WithHeader(TraceParent, id);
        return string.IsNullOrEmpty(span.TraceStateString) ? job : job.WithHeader(TraceState, span.TraceStateString);
    }

    public static void CountSent(string queue, long jobs)
    {
        if (Sent.Enabled)
            Sent.Add(jobs, Tags("send", queue));
    }

    /// <summary>Runs a handler in a child span of the enqueue, and records its duration and whether it failed.</summary>
    public static async ValueTask<JobOutcome> ProcessAsync(JobInfo job, Func<ValueTask<JobOutcome>> handle)
    {
        string? sender = job.Headers.GetValueOrDefault(TraceParent);
        bool isKnown = ActivityContext.TryParse(
            sender,
            job.Headers.GetValueOrDefault(TraceState),
            isRemote: true,
            out ActivityContext parent
        );
        using Activity? span = Start("process", job.Queue, ActivityKind.Consumer, isKnown ? parent : default);
        span?.SetTag("messaging.message.id", job.Id);
        span?.SetTag(JobTypeTag, job.Type);
        span?.SetTag("raftqueue.job.attempt", job.Attempt);
        TagList tags = Tags("process", job.Queue);
        Consumed.Add(1, tags);
        long start = Stopwatch.GetTimestamp();
        JobOutcome outcome = await handle().ConfigureAwait(false);
        if (outcome.ErrorMessage is { } failure)
        {
            Exception? exception = (outcome as JobOutcome.Failure)?.Exception;
            tags.Add("error.type", "_OTHER");
            span?.SetTag("error.type", exception?.GetType().FullName ?? "_OTHER");
            if (exception is not null)
                span?.AddException(exception);
            span?.SetStatus(ActivityStatusCode.Error, failure);
        }

        Handled.Record(Stopwatch.GetElapsedTime(start).TotalSeconds, tags);
        return outcome;
    }

    private static Activity? Start(string operation, string queue, ActivityKind kind, ActivityContext parent)
    {
        if (!Source.HasListeners())
            return null;
        Activity? span = Source.StartActivity($"{operation} {queue}", kind, parent);
        foreach (KeyValuePair<string, object?> tag in Tags(operation, queue))
            span?.SetTag(tag.Key, tag.Value);
        return span;
    }

    private static TagList Tags(string operation, string queue) =>
        new()
        {
            { "messaging.system", "raftqueue" },
            { "messaging.operation.name", operation },
            { "messaging.operation.type", operation },
            { "messaging.destination.name", queue },
        };
}
