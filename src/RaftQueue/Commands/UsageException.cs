namespace RaftQueue.Commands;

/// <summary>Thrown if the command line is invalid. The message is the single line that the user sees.</summary>
internal sealed class UsageException(string message) : Exception(message)
{
    /// <summary>Throws if an option's value is out of range. A null value means that the option was omitted.</summary>
    public static void ThrowIfOutOfRange(string option, int? value, int min, int max)
    {
        if (value < min || value > max)
            throw new UsageException($"{option} is {value}; it must be between {min} and {max}.");
    }
}
