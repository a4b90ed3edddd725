namespace RaftQueue.Commands;

/// <summary>Thrown if the command line is invalid. The message is the single line that the user sees.</summary>
internal sealed class UsageException(string message) : Exception(message)
{
    /// <summary>Throws if an option's value is out of range. A null value means that the option was omitted.</summary>
    public static void ThrowUnlessWithin(string option, int? value, int least, int most)
    {
        if (value < least || value > most) throw new UsageException($"{option} is {value}; it must be between {least} and {most}.");
    }
}
