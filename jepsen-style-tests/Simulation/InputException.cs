namespace RaftQueue.Simulation;

/// <summary>A usage error: an input named on the command line is invalid. It is reported in one line.</summary>
internal sealed class InputException : Exception
{
    public InputException() { }

    public InputException(string message)
        : base(message) { }

    public InputException(string message, Exception innerException)
        : base(message, innerException) { }
}
