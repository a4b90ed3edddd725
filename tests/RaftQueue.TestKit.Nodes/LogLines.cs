using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace RaftQueue.TestKit.Nodes;

/// <summary>Records log lines together with the scopes that they were written in.</summary>
public sealed class LogLines : ILoggerProvider, ISupportExternalScope
{
    private IExternalScopeProvider _scopes = new LoggerExternalScopeProvider();

    public sealed record Line(LogLevel Level, string Text, Exception? Exception, IReadOnlyDictionary<string, object?> Scope);

    public ConcurrentQueue<Line> Lines { get; } = new();

    /// <summary>Returns the lines of at least the given level.</summary>
    public IReadOnlyList<Line> From(LogLevel level) => [.. Lines.Where(line => line.Level >= level)];

    public ILogger CreateLogger(string categoryName) => new Logger(this);

    public void SetScopeProvider(IExternalScopeProvider scopeProvider) => _scopes = scopeProvider;

    public void Dispose() { }

    private sealed class Logger(LogLines lines) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => lines._scopes.Push(state);

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            var scope = new Dictionary<string, object?>(StringComparer.Ordinal);
            lines._scopes.ForEachScope(
                static (one, all) =>
                {
                    foreach ((string name, object? value) in one as IEnumerable<KeyValuePair<string, object?>> ?? [])
                        all[name] = value;
                },
                scope
            );
            lines.Lines.Enqueue(new Line(logLevel, formatter(state, exception), exception, scope));
        }
    }
}
