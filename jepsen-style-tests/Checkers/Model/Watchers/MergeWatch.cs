using System.Text.Json.Nodes;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// <c>uniqueBy</c> merges only jobs of one type whose fields exist and are equal, or else whose whole payloads are equal.
/// </summary>
internal sealed class MergeWatch(JobModel model, Action<string> report, bool ignoresVersion)
    : PromiseWatch(model, report, ignoresVersion)
{
    // The jobs whose keys were derived before the promise applied, when a missing field counted as null.
    private readonly HashSet<ModelJob> _earlier = [];

    private protected override void Attach() => Model.Enqueued += OnEnqueued;

    private void OnEnqueued(PlainJob spec, ModelJob holder, bool wasStored)
    {
        if (spec.Key is not null || holder.Key is null)
            return;
        if (wasStored && !IsActive)
            _earlier.Add(holder);
        if (wasStored || !IsActive)
            return;
        if (holder.Queue.TypeOf(spec) != holder.Spec.Type)
            Report($"a job of another type was merged into job {holder.Sequence}");
        else if (holder.Given.Key is null && !AreEqual(spec, holder.Given, _earlier.Contains(holder)))
            Report($"a job with the payload {spec.Payload} was merged into job {holder.Sequence} with {holder.Given.Payload}");
    }

    private static bool AreEqual(PlainJob job, PlainJob held, bool isMissingNull)
    {
        if (job.PayloadKind != PayloadKind.Json)
            return (job.PayloadKind, job.Payload) == (held.PayloadKind, held.Payload);
        (JsonNode? own, JsonNode? other) = (Parse(job), Parse(held));
        if (!HasField(own))
            return held.PayloadKind == PayloadKind.Json && JsonNode.DeepEquals(own, other);
        return (HasField(other) || isMissingNull) && JsonNode.DeepEquals(own!["k"], (other as JsonObject)?["k"]);
    }

    private static JsonNode? Parse(PlainJob job) => job.PayloadKind == PayloadKind.Json ? JsonNode.Parse(job.Payload!) : null;

    private static bool HasField(JsonNode? payload) => payload is JsonObject members && members.ContainsKey("k");
}
