using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The unique key with which a job looks for a holder.</summary>
/// <param name="ComparesType">Whether only a holder of <paramref name="Type"/> counts.</param>
internal sealed record ModelKey(string Text, bool ComparesType = false, string? Type = null)
{
    /// <summary>Returns a new job's explicit key, or the one that its queue derives, or null if it has neither.</summary>
    public static ModelKey? Of(ModelQueue? queue, PlainJob spec, VersionGates gates)
    {
        if (spec.Key is not null)
            return new(spec.Key);
        if (queue is not { Settings.UniqueBy: true })
            return null;
        JsonNode? field = null;
        bool hasField =
            spec.PayloadKind == PayloadKind.Json
            && JsonNode.Parse(spec.Payload!) is JsonObject members
            && members.TryGetPropertyValue("k", out field);
        string text = $"[{field?.ToJsonString() ?? "null"}]";
        return gates.DerivesKeysByType ? new(hasField ? text : DigestOf(spec), true, queue.TypeOf(spec)) : new(text);
    }

    /// <summary>Returns the key that a retry needs. The job does not record whether its key was derived.</summary>
    public static ModelKey ForRetry(ModelJob job, VersionGates gates)
    {
        bool looksDerived =
            job.Key is ['[', .., ']'] || (job.Key!.Length == 71 && job.Key.StartsWith("sha256:", StringComparison.Ordinal));
        return gates.DerivesKeysByType && job.Queue.Settings.UniqueBy && looksDerived
            ? new(job.Key!, true, job.Spec.Type)
            : new(job.Key!);
    }

    /// <summary>Returns a JSON payload without whitespace. This matches the store for strings of letters and digits.</summary>
    public static string? Canonical(PayloadKind kind, string? payload) =>
        kind == PayloadKind.Json ? JsonSerializer.Serialize(JsonNode.Parse(payload!)) : payload;

    /// <summary>Returns whether this key meets a job that holds another one.</summary>
    public bool Meets(string? held, string? type) => held == Text && (!ComparesType || type == Type);

    internal static string DigestOf(PayloadKind kind, ReadOnlySpan<byte> payload) =>
        "sha256:" + Convert.ToHexStringLower(SHA256.HashData([(byte)kind, .. payload]));

    private static string DigestOf(PlainJob spec) =>
        ViewText.DigestIn(spec.Payload)
        ?? DigestOf(spec.PayloadKind, Encoding.UTF8.GetBytes(Canonical(spec.PayloadKind, spec.Payload) ?? ""));
}
