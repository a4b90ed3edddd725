using System.Text.Json;
using RaftQueue.Faktory.Protocol;
using RaftQueue.Jobs;

namespace RaftQueue.Faktory.WorkUnits;

/// <summary>The members of a job's <c>custom</c> object that Faktory Enterprise acts on.</summary>
/// <param name="ExpiresAtMs">The Unix time after which the job must not start.</param>
/// <param name="UniqueForMs">How long after it is due the job rejects its duplicates at most, or 0 if it is not unique.</param>
/// <param name="UniqueUntil">The event that ends the uniqueness earlier.</param>
internal readonly record struct EnterpriseOptions(long? ExpiresAtMs, long UniqueForMs, UniqueUntil UniqueUntil)
{
    /// <summary>Reads the options of a pushed job.</summary>
    /// <exception cref="FaktoryException">An option is invalid or is not supported.</exception>
    public static EnterpriseOptions Read(JsonElement job)
    {
        if (job.Optional("custom") is not { ValueKind: JsonValueKind.Object } custom)
            return default;
        if (custom.Text("bid") is { Length: > 0 })
            throw new FaktoryException("custom.bid is not supported; use job dependencies in the HTTP API instead of batches");
        if (custom.Optional("track")?.GetRawText() is "1" or "true")
            throw new FaktoryException("custom.track is not supported; use GET /v1/jobs/{id} to inspect a job");
        double seconds = custom.OptionalNumber("unique_for") ?? 0;
        if (seconds < 0)
            throw new FaktoryException("unique_for must not be negative");
        UniqueUntil until = custom.OptionalText("unique_until") switch
        {
            null or "success" => UniqueUntil.Finished,
            "start" => UniqueUntil.Leased,
            _ => throw new FaktoryException("unique_until must be 'success' or 'start'"),
        };
        long uniqueForMs = (long)Math.Min(Math.Ceiling(seconds * 1000), JobLimits.MaxDurationMs);
        return new EnterpriseOptions(custom.OptionalTimeMs("expires_at"), uniqueForMs, until);
    }

    /// <summary>Reads the options from the <see cref="PreservedFields"/> of a stored job.</summary>
    public static EnterpriseOptions Of(JsonDocument? fields)
    {
        try
        {
            return fields is null ? default : Read(fields.RootElement);
        }
        catch (FaktoryException)
        {
            return default; // An earlier release or an HTTP client stored the fields without validation. The job must still run.
        }
    }
}
