using System.Globalization;

namespace RaftQueue.Checkers;

/// <summary>Thrown when a checked property is violated. The message names the property ("P1: ...").</summary>
public sealed class PropertyViolatedException : Exception
{
    public PropertyViolatedException() { }

    public PropertyViolatedException(string message)
        : base(message) { }

    public PropertyViolatedException(string message, Exception innerException)
        : base(message, innerException) { }

    /// <summary>Gets the first property (P1 to P26) named anywhere in the message, or an empty string if there is none.</summary>
    public string Property
    {
        get
        {
            foreach (string word in Message.Split([' ', '\n']))
            {
                bool isName =
                    word.Length is 3 or 4
                    && word[0] == 'P'
                    && word[^1] == ':'
                    && int.TryParse(
                        word.AsSpan(1, word.Length - 2),
                        NumberStyles.None,
                        CultureInfo.InvariantCulture,
                        out int number
                    )
                    && number is >= 1 and <= 26;
                if (isName)
                    return word[..^1];
            }

            return "";
        }
    }
}
