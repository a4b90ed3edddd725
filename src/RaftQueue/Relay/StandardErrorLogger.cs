using Microsoft.Extensions.Logging;
using RaftQueue.Output;

namespace RaftQueue.Relay;

/// <summary>A logger that writes each entry as one line to standard error, like a command's other messages.</summary>
internal sealed class StandardErrorLogger : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        string text = formatter(state, exception).ReplaceLineEndings(" ");
        if (logLevel >= LogLevel.Warning)
            Colored.WriteError(text);
        else if (IsEnabled(logLevel))
            Console.Error.WriteLine($"raftqueue: {Colored.Visible(text)}");
    }
}
