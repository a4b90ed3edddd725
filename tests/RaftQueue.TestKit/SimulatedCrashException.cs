namespace RaftQueue.TestKit;

/// <summary>Thrown when the simulated process has died. Only the test that injected the crash should catch it.</summary>
public sealed class SimulatedCrashException : Exception
{
    public SimulatedCrashException() { }

    public SimulatedCrashException(string message)
        : base(message) { }

    public SimulatedCrashException(string message, Exception innerException)
        : base(message, innerException) { }
}
