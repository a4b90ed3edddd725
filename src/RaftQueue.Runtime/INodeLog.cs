namespace RaftQueue.Runtime;

/// <summary>The node's log for operators. Implementations are thread-safe and never throw.</summary>
public interface INodeLog
{
    void Info(string message);

    /// <summary>Logs a condition that an operator should investigate.</summary>
    void Warning(string message);

    /// <summary>Logs a failure that stops this node or part of it.</summary>
    void Error(string message, Exception? exception = null);
}
