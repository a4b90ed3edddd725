using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Adds what is logged during a run to the log of its job. Configure it like any other provider: for example, the setting
/// <c>Logging:RaftQueue:LogLevel:Default</c> with the value <c>None</c> turns it off.
/// </summary>
[ProviderAlias("RaftQueue")]
internal sealed class JobLoggerProvider : ILoggerProvider
{
    /// <summary>The category of the client, whose requests serve several jobs at once.</summary>
    private const string ClientCategory = "RaftQueue";

    private static readonly AsyncLocal<Capture?> Current = new();

    public ILogger CreateLogger(string categoryName) => categoryName == ClientCategory ? NullLogger.Instance : JobLogger.Instance;

    public void Dispose() { }

    /// <summary>Captures the lines of the calling asynchronous method and the tasks that it starts, until disposal.</summary>
    public static IDisposable BeginCapture(RunningJob running) => Current.Value = new Capture { Run = running };

    /// <summary>A task or timer that outlives its run keeps this object, which then no longer references the job.</summary>
    private sealed class Capture : IDisposable
    {
        public RunningJob? Run { get; set; }

        public void Dispose() => Run = null;
    }

    private sealed class JobLogger : ILogger
    {
        public static JobLogger Instance { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None && Current.Value?.Run is not null;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (logLevel == LogLevel.None || Current.Value?.Run is not { } running)
                return;
            string message = formatter(state, exception);
            running.Log(exception is null ? message ?? "" : $"{message}\n{exception}", NameOf(logLevel));
        }

        private static string? NameOf(LogLevel level) =>
            level switch
            {
                LogLevel.Trace => "trace",
                LogLevel.Debug => "debug",
                LogLevel.Warning => "warning",
                LogLevel.Error => "error",
                LogLevel.Critical => "critical",
                _ => null,
            };
    }
}
