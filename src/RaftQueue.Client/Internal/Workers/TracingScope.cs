namespace RaftQueue.Client;

/// <summary>
/// Keeps background work out of the application's traces, where every call would be a root span. An unsampled parent span would
/// not work with every sampler, and would become the parent of the jobs that have no trace of their own.
/// </summary>
internal static class TracingScope
{
    // The SDK is looked up by name, so that applications without OpenTelemetry do not depend on it.
    private static readonly Func<bool, IDisposable>? Begin = Type.GetType(
            "OpenTelemetry.SuppressInstrumentationScope, OpenTelemetry"
        )
        ?.GetMethod("Begin", [typeof(bool)])
        ?.CreateDelegate<Func<bool, IDisposable>>();

    /// <summary>Suppresses spans in the current asynchronous flow until the result is disposed.</summary>
    public static IDisposable? Suppress() => Begin?.Invoke(true);
}
