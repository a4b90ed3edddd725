namespace RaftQueue.Overload;

/// <summary>
/// Prints a row's checks, which must hold in every run, and whether the medians of its measurements meet their targets. Most
/// measurements depend on the machine, so a missed target fails the suite only if it is required, or if a run has collapsed.
/// </summary>
internal sealed class Report(string row)
{
    /// <summary>A run has collapsed if it reaches less than this share of a minimum.</summary>
    private const double CollapseShare = 1.0 / 3;

    private readonly List<(string Name, double Value, double? Min, double? Max, bool IsRequired)> _measurements = [];

    public void Check(string description, bool holds) =>
        Console.WriteLine($"{(holds ? "ok" : "FAILED"), -8}{row}: {description}");

    public void Measure(string name, double value, double? min = null, double? max = null) =>
        _measurements.Add((name, value, min, max, IsRequired: false));

    /// <summary>Limits the median. That could hide an outage, so no run may exceed twice the maximum either.</summary>
    public void Require(string name, double value, double max) => _measurements.Add((name, value, null, max, IsRequired: true));

    public void PrintMedians()
    {
        foreach (var runs in _measurements.GroupBy(each => (each.Name, each.Min, each.Max, each.IsRequired), each => each.Value))
        {
            (string name, double? min, double? max, bool isRequired) = runs.Key;
            double[] values = [.. runs.Order()];
            double median = (values[values.Length / 2] + values[(values.Length - 1) / 2]) / 2;
            string range = values.Length > 1 ? $" ({values[0]:0.#} to {values[^1]:0.#})" : "";
            string text = $"{name}: {median:0.#}{range}";
            if (min is not null)
                text += $", target of at least {min} {Verdict(median >= min)}";
            else if (max is not null)
                text += $", target of at most {max} {Verdict(median <= max)}";

            if (isRequired)
                Check($"{text}, no run above {2 * max}", median <= max && values[^1] <= 2 * max);
            else if (min * CollapseShare is { } floor)
                Check($"{text}, no run below {floor:0.#}", values[0] >= floor);
            else
                Console.WriteLine($"        {row}: {text}");
        }

        static string Verdict(bool isMet) => isMet ? "met" : "MISSED";
    }
}
