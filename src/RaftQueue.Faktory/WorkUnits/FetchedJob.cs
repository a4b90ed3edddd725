using System.Buffers;
using System.Text.Json;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Faktory.WorkUnits;

/// <summary>A leased job in the form that a Faktory worker receives.</summary>
/// <param name="Jid">The Faktory job id, which the worker sends with ACK or FAIL.</param>
/// <param name="ReserveMs">The lease duration.</param>
/// <param name="Json">The complete job as JSON.</param>
internal sealed record FetchedJob(string Jid, LeaseToken Token, long ReserveMs, ReadOnlyMemory<byte> Json)
{
    private static readonly SearchValues<byte> LineEnds = SearchValues.Create("\r\n"u8);

    public bool HasRetriesLeft { get; private init; }

    /// <summary>The Unix time after which the job must not start.</summary>
    public long? ExpiresAtMs { get; private init; }

    public static FetchedJob Read(ShardId shard, scoped in GrantView grant)
    {
        var id = new JobId(grant.Job.Sequence, shard, grant.Job.Slot);
        using JsonDocument? fields = PreservedFields.Find(grant.Job.Content);
        string jid = PreservedFields.JidOf(fields, id);
        return new FetchedJob(jid, new LeaseToken(id, grant.Fence), Reservation.OfMs(fields), Write(grant.Job, jid, fields))
        {
            HasRetriesLeft = grant.Job.Failures + 1 < grant.Job.MaxAttempts,
            ExpiresAtMs = EnterpriseOptions.Of(fields).ExpiresAtMs,
        };
    }

    private static ReadOnlyMemory<byte> Write(scoped in JobView job, string jid, JsonDocument? fields)
    {
        using var buffer = new PooledBuffer();
        using (var json = new Utf8JsonWriter(buffer, PreservedFields.Options))
        {
            json.WriteStartObject();
            json.WriteString("jid", jid);
            json.WriteString("queue", job.Queue);
            ReadOnlySpan<byte> type = JobContent.FindText(job.Content, ContentField.Type);
            // Workers choose a handler by jobtype, so it must not be empty.
            json.WriteString("jobtype", type.IsEmpty ? job.Queue : type);
            WriteArguments(json, job);
            var written = new HashSet<string>(StringComparer.Ordinal) { "jid", "enqueued_at" };
            if (job.Failures > 0)
                written.Add("failure");
            foreach (JsonProperty field in fields?.RootElement.EnumerateObject() ?? default)
            {
                if (written.Add(field.Name))
                    field.WriteTo(json);
            }

            if (!written.Contains("created_at"))
                json.WriteString("created_at", TimeOf(job.CreatedAtMs));
            if (!written.Contains("retry"))
                json.WriteNumber("retry", job.MaxAttempts - 1);
            if (!written.Contains("reserve_for"))
                json.WriteNumber("reserve_for", Reservation.DefaultMs / 1000);
            json.WriteString("enqueued_at", TimeOf(Math.Max(job.RunAtMs, job.CreatedAtMs)));
            if (job.Failures > 0)
                WriteFailure(json, job);
            json.WriteEndObject();
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Writes the job's payload as Faktory's <c>args</c> array. A payload that is not an array becomes the only argument.
    /// </summary>
    private static void WriteArguments(Utf8JsonWriter json, scoped in JobView job)
    {
        json.WritePropertyName("args");
        bool isArray = job.PayloadKind == PayloadKind.Json && job.Payload is [(byte)'[', ..];
        if (!isArray)
            json.WriteStartArray();
        if (job.PayloadKind == PayloadKind.Bytes)
            json.WriteBase64StringValue(job.Payload);
        else if (job.Payload.IsEmpty)
            json.WriteNullValue();
        else
            json.WriteRawValue(ToSingleLine(job.Payload), skipInputValidation: true);
        if (!isArray)
            json.WriteEndArray();
    }

    /// <summary>
    /// Replaces line breaks, which several clients treat as the end of the job. In JSON text they can only be whitespace.
    /// </summary>
    private static ReadOnlySpan<byte> ToSingleLine(ReadOnlySpan<byte> json)
    {
        if (!json.ContainsAny(LineEnds))
            return json;
        byte[] line = json.ToArray();
        line.AsSpan().ReplaceAny(LineEnds, (byte)' ');
        return line;
    }

    /// <summary>
    /// Writes Faktory's <c>failure</c> object, which describes the previous attempt. Faktory counts retries, so a job that has
    /// failed once has a <c>retry_count</c> of 0.
    /// </summary>
    private static void WriteFailure(Utf8JsonWriter json, scoped in JobView job)
    {
        json.WriteStartObject("failure");
        json.WriteNumber("retry_count", job.Failures - 1);
        json.WriteNumber("remaining", job.MaxAttempts - job.Failures);
        MessagePackReader attempts = job.Attempts;
        long failedAtMs = job.CreatedAtMs;
        for (int i = 0; i < job.AttemptCount && AttemptView.TryRead(ref attempts, out AttemptView attempt); i++)
            failedAtMs = attempt.EndedAtMs ?? failedAtMs;
        json.WriteString("failed_at", TimeOf(failedAtMs));
        json.WriteString("message", job.Error);
        json.WriteEndObject();
    }

    private static DateTime TimeOf(long unixMs) => DateTimeOffset.FromUnixTimeMilliseconds(unixMs).UtcDateTime;
}
