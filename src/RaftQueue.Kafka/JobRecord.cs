using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using RaftQueue.Client.Models;
using RaftQueue.Commands;

namespace RaftQueue.Kafka;

/// <summary>The Kafka record for a finished job.</summary>
/// <param name="Job">The job's id.</param>
/// <param name="Queue">The job's queue.</param>
/// <param name="State">The final state: <c>succeeded</c>, <c>dead</c> or <c>cancelled</c>.</param>
/// <param name="Version">The job's version, or null if only the event is known.</param>
/// <param name="Value">The job as JSON, with its properties exactly as the server wrote them.</param>
internal sealed record JobRecord(string Job, string Queue, string State, string? Version, byte[] Value)
{
    private const int MaxDepth = 1000; // the deepest JSON that the cluster may have accepted

    /// <summary>
    /// The record key. It spreads a queue's jobs across partitions, and keeps all records of one job in order in one partition.
    /// </summary>
    public string Key => $"{Queue}/{Job}";

    public static JobRecord Of(JsonElement job, bool withPayload) =>
        Of(job, member => withPayload || member is not ("payload" or "payloadBase64"));

    /// <summary>Builds a record from the event alone, for a job that has been removed or has changed state since.</summary>
    public static JobRecord Of(JobEvent ended) =>
        Of(
            JsonSerializer.SerializeToElement(
                new
                {
                    id = ended.Job,
                    queue = ended.Queue,
                    state = StateOf(ended),
                    finishedAt = Times.Text(ended.At),
                }
            ),
            static _ => true
        );

    public static string StateOf(JobEvent ended) => ended.To!.Value.ToString().ToLowerInvariant();

    /// <summary>
    /// Returns a copy of the record that keeps only the job's id, queue, state, version and finish time, for a job that is too
    /// large for the topic.
    /// </summary>
    public JobRecord WithoutContent()
    {
        using JsonDocument job = JsonDocument.Parse(Value, new JsonDocumentOptions { MaxDepth = MaxDepth });
        return Of(job.RootElement, static member => member is "id" or "queue" or "state" or "version" or "finishedAt");
    }

    private static JobRecord Of(JsonElement job, Func<string, bool> includes)
    {
        var value = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(value))
        {
            writer.WriteStartObject();
            foreach (JsonProperty member in job.EnumerateObject().Where(member => includes(member.Name)))
            {
                writer.WritePropertyName(member.Name);
                writer.WriteRawValue(JsonMarshal.GetRawUtf8Value(member.Value), skipInputValidation: true);
            }

            writer.WriteEndObject();
        }

        string? version = job.TryGetProperty("version", out JsonElement number) ? number.GetRawText() : null;
        return new JobRecord(
            job.GetProperty("id").GetString()!,
            job.GetProperty("queue").GetString()!,
            job.GetProperty("state").GetString()!,
            version,
            value.WrittenSpan.ToArray()
        );
    }
}
