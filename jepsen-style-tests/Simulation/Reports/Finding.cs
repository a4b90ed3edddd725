using RaftQueue.Checkers;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>One violation found in a run.</summary>
/// <param name="Property">
/// The id of the violated guarantee (P1 to P26), "invariant" for an invariant of the server itself, or else the exception's type.
/// </param>
/// <param name="Message">What was observed.</param>
/// <param name="Location">The stack trace.</param>
internal sealed record Finding(string Property, string Message, string Location)
{
    private const string InvariantName = "invariant";

    /// <summary>A one-line summary: the name of the violated property, followed by the full first line of the message.</summary>
    public string Headline
    {
        get
        {
            string first = Message.Split('\n')[0].TrimEnd();
            return first.StartsWith($"{Property}:", StringComparison.Ordinal) ? first : $"{Property}: {first}";
        }
    }

    /// <summary>Whether this violates an invariant that the server checks in release builds.</summary>
    public bool IsInvariant => Property == InvariantName;

    /// <summary>
    /// Whether this violates a guaranteed property (P1 to P26) or a server invariant, as opposed to being an unexpected
    /// exception. Only such findings count as catching a mutant.
    /// </summary>
    public bool IsNamed => IsInvariant || (Property.Length is 2 or 3 && Property[0] == 'P' && char.IsAsciiDigit(Property[1]));

    /// <summary>Creates a finding from an exception thrown by the run or by a checker.</summary>
    public static Finding Of(Exception exception)
    {
        for (Exception? at = exception; at is not null; at = at.InnerException)
        {
            if (at is InvariantViolationException)
                return new Finding(InvariantName, at.Message, $"{exception}");
            if (at is PropertyViolatedException { Property: { Length: > 0 } property })
                return new Finding(property, at.Message, $"{exception.StackTrace}");
        }

        return new Finding(exception.GetType().Name, exception.Message, $"{exception}");
    }

    public override string ToString()
    {
        int rest = Message.IndexOf('\n', StringComparison.Ordinal);
        return $"{Headline}{(rest < 0 ? "" : Message[rest..])}\n{Location}";
    }
}
