using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client.Tests;

/// <summary>
/// Compares the client's JSON types with the OpenAPI document, so that a new field of the API is either added to the client or
/// listed here with the reason.
/// </summary>
public sealed class OpenApiTests
{
    private static readonly JsonObject Schemas = ReadSchemas();

    /// <summary>The types of requests and responses. The schemas that these contain are compared too.</summary>
    private static readonly (string Schema, Type Type)[] Models =
    [
        ("Batch", typeof(EnqueueBatchRequest)),
        ("BatchResult", typeof(EnqueueBatchReply)),
        ("Job", typeof(JobInfo)),
        ("JobHead", typeof(JobInfo)),
        ("JobChange", typeof(JobChange)),
        ("Completion", typeof(CompleteRequest)),
        ("JobEvent", typeof(JobEvent)),
        ("JobLog", typeof(JobLog)),
        ("Flow", typeof(Flow)),
        ("LeaseRequest", typeof(LeaseRequest)),
        ("LeaseResult", typeof(UnreadLeaseReply)),
        ("LeasedJob", typeof(JobInfo)),
        ("Acks", typeof(LeaseItems)),
        ("Nacks", typeof(LeaseItems)),
        ("Extends", typeof(LeaseItems)),
        ("Releases", typeof(LeaseItems)),
        ("Reschedules", typeof(LeaseItems)),
        ("TokenResults", typeof(UnreadLeaseReply)),
        ("BulkRequest", typeof(BulkRequest)),
        ("Accepted", typeof(OperationReply)),
        ("Operation", typeof(OperationInfo)),
        ("ScheduleSpec", typeof(NewSchedule)),
        ("BackfillRequest", typeof(BackfillRequest)),
        ("Backfill", typeof(Backfill)),
        ("LimitSpec", typeof(LimitSettings)),
        ("QuotaSpec", typeof(QuotaSettings)),
        ("JobList", typeof(Page)),
        ("JobCount", typeof(CountPage)),
        ("DependencyList", typeof(Page)),
        ("QueueList", typeof(Page)),
        ("ScheduleList", typeof(Page)),
        ("LimitList", typeof(Page)),
        ("QuotaList", typeof(Page)),
        ("AccessTokenList", typeof(Page)),
        ("AuditList", typeof(Page)),
        ("Cluster", typeof(ClusterInfo)),
        ("NewMember", typeof(MemberRequest)),
        ("NewAccessToken", typeof(NewToken)),
        ("CreatedAccessToken", typeof(CreatedToken)),
        ("Problem", typeof(Problem)),
    ];

    private static readonly string[] Omitted =
    [
        // The client always enqueues in batches, whose results have these fields.
        "JobHead.duplicate",
        "JobHead.replaced",
        // Only the outbox relay sends it.
        "JobSpec.deduplicationKey",
        // The status comes from HTTP, and the type only repeats the code.
        "Problem.status",
        "Problem.type",
        // The dashboard and operators read these diagnostics from the HTTP API.
        "Cluster.capacity",
        "Cluster.diskFull",
        "Cluster.embeddedDirectory",
        "Cluster.loops",
        "Cluster.peerCertificateExpiresAt",
        "Cluster.shards.idempotencyKeys",
        "Cluster.shards.maxIdempotencyKeys",
        "Cluster.shards.pages",
        // These fields serve the dashboard's job list: previews and the progress of a search.
        "JobList.searchedPercent",
        "ListedJob.payloadPreview",
        // Not supported: a binary payload for the next run, a queue's default source, the job that a single validation error
        // refers to, and the delay that the server suggests when it applies a worker's outcomes but rejects its lease request.
        "Reschedule.contentType",
        "Reschedule.payloadBase64",
        "QueueSettings.defaults.source",
        "Problem.errors.jobId",
        "LeaseResult.retryAfterMs",
    ];

    [Fact]
    public void EveryFieldOfTheApiIsModeledOrListedAsOmitted()
    {
        string[] missing =
        [
            .. Models
                .SelectMany(model =>
                    MissingFields(model.Schema, Schemas[model.Schema]!, ClientJson.Default.GetTypeInfo(model.Type)!)
                )
                .Distinct(),
        ];

        Assert.True(!missing.Except(Omitted).Any(), $"The client lacks {string.Join(", ", missing.Except(Omitted))}.");
        Assert.True(!Omitted.Except(missing).Any(), $"No longer omitted: {string.Join(", ", Omitted.Except(missing))}.");
    }

    private static IEnumerable<string> MissingFields(string path, JsonNode schema, JsonTypeInfo type)
    {
        if (schema["$ref"]?.GetValue<string>().Split('/')[^1] is { } name)
            return MissingFields(name, Schemas[name]!, type);
        if ((schema["allOf"] ?? schema["oneOf"] ?? schema["anyOf"]) is JsonArray parts)
            return parts.SelectMany(part => MissingFields(path, part!, type));
        if (type.ElementType is { } element && (schema["items"] ?? schema["additionalProperties"]) is JsonObject items)
            return MissingFields(path, items, type.Options.GetTypeInfo(element));

        // A type with its own converter, such as JsonElement, has no properties to compare.
        if (type.Kind != JsonTypeInfoKind.Object || schema["properties"] is not JsonObject fields)
            return [];
        return fields.SelectMany(field =>
            type.Properties.SingleOrDefault(property => property.Name == field.Key && property.Get is not null) is { } found
                ? MissingFields($"{path}.{field.Key}", field.Value!, type.Options.GetTypeInfo(found.PropertyType))
                : [$"{path}.{field.Key}"]
        );
    }

    private static JsonObject ReadSchemas()
    {
        using Stream stream = typeof(OpenApiTests).Assembly.GetManifestResourceStream("v1.json")!;
        return JsonNode.Parse(stream)!["components"]!["schemas"]!.AsObject();
    }
}
