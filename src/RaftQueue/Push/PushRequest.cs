using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using RaftQueue.Client;
using Release = RaftQueue.Primitives.Release;

namespace RaftQueue.Push;

/// <summary>The request for one attempt of a job, signed as version 1 of the Standard Webhooks specification describes.</summary>
internal sealed class PushRequest : HttpRequestMessage
{
    public PushRequest(PushTarget target, JobInfo job, DateTimeOffset now)
        : base(HttpMethod.Post, target.Url)
    {
        byte[] body = job.PayloadBytes ?? Encoding.UTF8.GetBytes(job.Payload?.Text ?? "{}");
        string defaultType = job.PayloadBytes is null ? "application/json" : "application/octet-stream";
        Content = new TrackedContent(body);
        Content.Headers.TryAddWithoutValidation("Content-Type", Escape(job.ContentType ?? defaultType));
        foreach ((string name, string value) in target.Headers)
            Add(name, value);
        if (!Headers.NonValidated.Contains("User-Agent"))
            Add("User-Agent", $"RaftQueue/{Release.Version}");
        Add("RaftQueue-Job-Id", job.Id);
        Add("RaftQueue-Queue", job.Queue);
        Add("RaftQueue-Type", job.Type);
        Add("RaftQueue-Attempt", Text(job.Attempt));
        Add("RaftQueue-Fence", Text(job.Lease!.Fence));
        Add("RaftQueue-Group", job.Group);
        Add(
            "RaftQueue-Scheduled-For",
            job.ScheduledFor?.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture)
        );
        Add("traceparent", job.Headers.GetValueOrDefault("traceparent"));
        if (target.SigningKey is not { } key)
            return;

        // Receivers discard repeated ids, so a retry keeps its id, but another run or an edited payload does not.
        string id = job is { Runs: 0, Revision: 0 } ? job.Id : $"{job.Id}_{Text(job.Runs)}_{Text(job.Revision)}";
        string timestamp = Text(now.ToUnixTimeSeconds());
        byte[] signed = [.. Encoding.ASCII.GetBytes($"{id}.{timestamp}."), .. body];
        Add("webhook-id", id);
        Add("webhook-timestamp", timestamp);
        Add("webhook-signature", $"v1,{Convert.ToBase64String(HMACSHA256.HashData(key, signed))}");
    }

    /// <summary>Gets whether a connection was established, so that the endpoint may have received the job.</summary>
    public bool MayBeSent => ((TrackedContent)Content!).IsStarted;

    public static bool IsHeaderValue(string text) => !text.AsSpan().ContainsAnyExceptInRange(' ', '~');

    /// <summary>A producer chooses some of the values, and must not be able to add headers with a line break.</summary>
    private static string Escape(string text) => IsHeaderValue(text) ? text : Uri.EscapeDataString(text);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private void Add(string name, string? value)
    {
        if (value is not null)
            Headers.TryAddWithoutValidation(name, Escape(value));
    }

    private sealed class TrackedContent(byte[] body) : HttpContent
    {
        public bool IsStarted { get; private set; }

        protected override Task SerializeToStreamAsync(
            Stream stream,
            TransportContext? context,
            CancellationToken cancellationToken
        )
        {
            IsStarted = true;
            return stream.WriteAsync(body, cancellationToken).AsTask();
        }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override bool TryComputeLength(out long length)
        {
            length = body.Length;
            return true;
        }
    }
}
