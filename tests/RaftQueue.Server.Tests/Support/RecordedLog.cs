using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Server.Tests.Support;

/// <summary>Records the text of log messages. Thread-safe.</summary>
internal sealed class RecordedLog : ILogger, ILoggerProvider
{
    public ConcurrentQueue<string> Lines { get; } = new();

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Lines.Enqueue(formatter(state, exception));

    public void Dispose() => Lines.Clear();
}
