using System.Runtime.CompilerServices;

namespace RaftQueue.Checkers;

/// <summary>
/// Formats the message of an assertion only if the assertion fails, because checkers evaluate millions that pass.
/// </summary>
[InterpolatedStringHandler]
public ref struct RequirementText
{
    private DefaultInterpolatedStringHandler _text;
    private readonly bool _shouldFormat;

    public RequirementText(int literalLength, int formattedCount, bool holds, out bool shouldFormat)
    {
        _shouldFormat = shouldFormat = !holds;
        _text = shouldFormat
            ? new DefaultInterpolatedStringHandler(
                literalLength,
                formattedCount,
                System.Globalization.CultureInfo.InvariantCulture
            )
            : default;
    }

    public void AppendLiteral(string value) => _text.AppendLiteral(value);

    public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

    public void AppendFormatted<T>(T value, string? format) => _text.AppendFormatted(value, format);

    public override readonly string ToString() => _shouldFormat ? _text.ToString() : "";
}
