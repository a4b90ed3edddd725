namespace RaftQueue.Overload;

/// <summary>
/// Prints a row's checks, which must hold in every run, and its measurements, whose medians have targets. A median would hide an
/// outage in one run, so every run must also reach two thirds of a minimum, and stay within twice a maximum.
/// </summary>
internal sealed class Report(string row)
{
    private readonly List<(string Name, double Value, double? Min, double? Max)> _measurements = [];

    public void Check(string description, bool holds) =>
        Console.WriteLine($"{(holds ? "ok" : "FAILED"), -8}{row}: {description}");

    public void Measure(string name, double value, double? min = null, double? max = null) =>
        _measurements.Add((name, value, min, max));

    public void PrintMedians()
    {
        foreach (var runs in _measurements.GroupBy(each => (each.Name, each.Min, each.Max), each => each.Value))
        {
            (string name, double? min, double? max) = runs.Key;
            double[] values = [.. runs.Order()];
            double median = (values[values.Length / 2] + values[(values.Length - 1) / 2]) / 2;
            string range = values.Length > 1 ? $" ({values[0]:0.#} to {values[^1]:0.#})" : "";
            string text = $"{name}: {median:0.#}{range}";
            if (min is not null)
                Check($"{text}, at least {min}", median >= min && values[0] >= 2 * min / 3);
            else if (max is not null)
                Check($"{text}, at most {max}", median <= max && values[^1] <= 2 * max);
            else
                Console.WriteLine($"        {row}: {text}");
        }
    }
}
