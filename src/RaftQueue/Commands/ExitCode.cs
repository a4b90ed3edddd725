using RaftQueue.Output;

namespace RaftQueue.Commands;

internal static class ExitCode
{
    public const int Success = 0;
    public const int Failed = 1;
    public const int UsageError = 2;
    public const int OutcomeUnknown = 3;

    /// <summary>Prints an error and returns the failure exit code.</summary>
    public static int Fail(string message)
    {
        Colored.WriteError(message);
        return Failed;
    }
}
