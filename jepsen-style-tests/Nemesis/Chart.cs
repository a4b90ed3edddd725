using System.Globalization;
using System.Net;
using System.Text;

namespace RaftQueue.Nemesis;

/// <summary>An inline SVG time chart of a run, with bands for faults, marks for new leaders, and data lines.</summary>
internal sealed class Chart
{
    private const double Left = 60;
    private const double Top = 8;
    private const double Width = 920;
    private const double Height = 200;

    private readonly double _seconds;
    private readonly double _max;
    private readonly bool _isLogarithmic;
    private readonly StringBuilder _svg = new();

    /// <summary>Draws the axes, the fault bands and the leader changes.</summary>
    /// <param name="title">The label for screen readers.</param>
    /// <param name="seconds">The end of the time axis.</param>
    /// <param name="max">The top of the value axis.</param>
    /// <param name="isLogarithmic">Whether the value axis is logarithmic, starting at 1.</param>
    /// <param name="ticks">The ticks of the value axis and their labels.</param>
    public Chart(
        string title,
        RunSummary timeline,
        double seconds,
        double max,
        bool isLogarithmic,
        IEnumerable<(double Value, string Text)> ticks
    )
    {
        (_seconds, _max, _isLogarithmic) = (seconds, max, isLogarithmic);
        Add($"""<svg viewBox="0 0 {Left + Width + 20} {Top + Height + 26}" role="img" aria-label="{title}">""");
        foreach (InjectedFault fault in timeline.Faults.Select(impact => impact.Injected))
        {
            (double left, double right) = (X(fault.Start - timeline.Start), X(fault.End - timeline.Start));
            Add(
                $"""<rect class="fault {Fault.NameOf(fault.Fault.Kind)}" x="{left:0.0}" y="{Top}" width="{right - left:0.0}" height="{Height}">"""
            );
            Add($"<title>{WebUtility.HtmlEncode(fault.ToString())}</title></rect>");
        }

        foreach ((double value, string text) in ticks.Where(tick => tick.Value <= max))
        {
            Add($"""<line class="grid" x1="{Left}" x2="{Left + Width}" y1="{Y(value):0.0}" y2="{Y(value):0.0}"/>""");
            Add($"""<text x="{Left - 6}" y="{Y(value) + 4:0.0}" text-anchor="end">{text}</text>""");
        }

        double step = Math.Max(1, Math.Ceiling(seconds / 12 / 5) * 5);
        for (double second = 0; second <= seconds; second += step)
            Add($"""<text x="{X(second):0.0}" y="{Top + Height + 18}" text-anchor="middle">{second:0} s</text>""");
        foreach (double leader in timeline.NewLeaders?.Select(time => time - timeline.Start) ?? [])
            Add(
                $"""<line class="leader" x1="{X(leader):0.0}" x2="{X(leader):0.0}" y1="{Top}" y2="{Top + Height}"><title>a new leader took over</title></line>"""
            );
    }

    /// <summary>Adds a line with one value per second. A null value leaves a gap.</summary>
    public Chart Line(string name, IEnumerable<double?> values)
    {
        var path = new StringBuilder();
        bool isOpen = false;
        foreach ((int second, double? value) in values.Index())
        {
            if (value is { } known)
                path.Append(CultureInfo.InvariantCulture, $"{(isOpen ? 'L' : 'M')}{X(second + 0.5):0.0} {Y(known):0.0}h0.1");
            isOpen = value is not null;
        }

        Add($"""<path class="line {name}" d="{path}"/>""");
        return this;
    }

    public override string ToString() => $"{_svg}</svg>";

    private double X(double second) => Left + (Width * Math.Min(second, _seconds) / _seconds);

    private double Y(double value) =>
        Top + (Height * (1 - (_isLogarithmic ? Math.Log(Math.Max(1, value)) / Math.Log(_max) : value / _max)));

    private void Add(FormattableString markup) => _svg.Append(markup.ToString(CultureInfo.InvariantCulture)).Append('\n');
}
