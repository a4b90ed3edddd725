using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace RaftQueue.Checkers;

public static class Require
{
    /// <summary>
    /// Throws <see cref="PropertyViolatedException"/> if the condition is false. The message is formatted only in that case.
    /// </summary>
    public static void That(
        [DoesNotReturnIf(false)] bool holds,
        [InterpolatedStringHandlerArgument(nameof(holds))] ref RequirementText text
    )
    {
        if (!holds)
            throw new PropertyViolatedException(text.ToString());
    }

    public static void That([DoesNotReturnIf(false)] bool holds, string text)
    {
        if (!holds)
            throw new PropertyViolatedException(text);
    }

    /// <summary>
    /// Asserts that received data was decoded successfully. The message contains the source text of the condition.
    /// </summary>
    public static void Readable(
        [DoesNotReturnIf(false)] bool holds,
        [CallerArgumentExpression(nameof(holds))] string condition = ""
    )
    {
        if (!holds)
            throw new PropertyViolatedException($"P10: a response could not be decoded: {condition}");
    }
}
