using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace RaftQueue.Primitives;

/// <summary>
/// Assertions that remain enabled in release builds, because a node with inconsistent state must stop rather than keep
/// responding.
/// </summary>
public static class Invariant
{
    /// <summary>Throws <see cref="InvariantViolationException"/> unless <paramref name="condition"/> holds.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void That(
        [DoesNotReturnIf(false)] bool condition,
        string description,
        [CallerFilePath] string file = "",
        [CallerLineNumber] int line = 0
    )
    {
        if (!condition)
            Broken(description, file, line);
    }

    /// <summary>Reports a violated invariant unconditionally, for code that must be unreachable.</summary>
    [DoesNotReturn]
    public static void Broken(string description, [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
        throw new InvariantViolationException($"Invariant violated: {description} ({Path.GetFileName(file)}:{line})");
}
