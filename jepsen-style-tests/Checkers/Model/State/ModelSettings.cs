using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The settings of a queue. Null means that a setting is not set.</summary>
public sealed class ModelSettings
{
    /// <summary>The names of the fields in a queue's <c>defaults</c> setting that have numeric values.</summary>
    public static readonly string[] DefaultNames =
    [
        "priority",
        "delayMs",
        "maxAttempts",
        "keepMs",
        "keepDeadMs",
        "leaseMs",
        "expireAfterMs",
        "timeoutMs",
    ];

    private ModelMap _map = new();
    private ModelMap? _defaults;

    /// <summary>Whether nothing is set, as in a queue that was never configured.</summary>
    public bool IsEmpty => _map.IsEmpty;

    public long? KeepFinished { get; private set; }

    public long? Concurrency => _map["concurrency"] as long?;

    /// <summary>The number of jobs per group that may run concurrently; 1 by default.</summary>
    public long GroupConcurrency => _map["groupConcurrency"] as long? ?? 1;

    public bool HoldsGroupsAtDead => _map["onDead"] is "hold";

    public long? MaxJobs => _map["maxJobs"] as long?;

    public string? DeadLetterQueue => _map["deadLetterQueue"] as string;

    public ModelMap? Rate => _map["rate"] as ModelMap;

    /// <summary>
    /// Whether the queue derives unique keys from job payloads. The model supports only deriving them from the field <c>k</c>
    /// (JSON pointer <c>/k</c>).
    /// </summary>
    public bool UniqueBy { get; private set; }

    public RetryPolicy? Retry { get; private set; }

    public long? Default(string name) => _defaults?[name] as long?;

    public string? DefaultText(string name) => _defaults?[name] as string;

    /// <summary>The named limits that apply to all jobs of the queue.</summary>
    public IReadOnlyList<string> DefaultLimits => _defaults?["limits"] as string[] ?? [];

    public ModelMap? DefaultHeaders => _defaults?["headers"] as ModelMap;

    /// <summary>Returns a job's content with the queue's defaults filled in.</summary>
    public ModelMap Complete(ModelMap content) => PlainContent.Complete(content, _defaults);

    /// <summary>Updates the settings. A PUT replaces all of them; a PATCH changes only the fields that it names.</summary>
    public void Change(bool replaceAll, ModelMap patch)
    {
        _map = ModelMap.Merge(replaceAll ? null : _map, patch);
        _defaults = _map["defaults"] as ModelMap;
        KeepFinished = _map["keepFinished"] as long?;
        UniqueBy = _map["uniqueBy"] is string[] { Length: > 0 } pointers && pointers is ["/k"];
        Retry = _defaults?["retry"] is ModelMap retry ? Policy(retry) : null;
    }

    /// <summary>Returns the settings as text, or an empty string if nothing is set.</summary>
    public override string ToString() => Text(_map);

    internal static string Text(ModelMap map) => map.IsEmpty ? "" : $" settings {map}";

    /// <summary>Converts a <c>retry</c> setting to a policy. Omitted fields take their values from the built-in policy.</summary>
    private static RetryPolicy Policy(ModelMap map) =>
        ModelBackOff.BuiltIn with
        {
            Backoff = map["backoff"] switch
            {
                "linear" => BackoffKind.Linear,
                "fixed" => BackoffKind.Fixed,
                _ => BackoffKind.Exponential,
            },
            BaseMs = map["baseMs"] as long? ?? ModelBackOff.BuiltIn.BaseMs,
            MaxMs = map["maxMs"] as long? ?? ModelBackOff.BuiltIn.MaxMs,
            JitterPpm = (int)(map["jitterPpm"] as long? ?? ModelBackOff.BuiltIn.JitterPpm),
        };
}
