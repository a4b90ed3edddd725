using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>The checks, measurements and files of one row.</summary>
/// <param name="checksTargets">False for etcd, which is only measured.</param>
/// <param name="isShort">Whether this is a run for a shared machine, whose targets allow one more election.</param>
internal sealed class RowResult(string name, string scratch, bool checksTargets, bool isShort = false)
{
    private readonly List<(string What, string Value, string Target, bool IsMet)> _measures = [];
    private bool _hasFailed;

    public string Name => name;

    /// <summary>The directory into which run.sh has put the programs.</summary>
    public string Scratch => scratch;

    public string Folder => Path.Combine(scratch, name);

    public bool IsShort => isShort;

    public void Check(string description, bool holds)
    {
        Console.WriteLine($"{(holds ? "ok    " : "FAILED")}  {name}: {description}");
        _hasFailed |= !holds;
    }

    public void CheckNone(string description, IEnumerable<object> violations)
    {
        object[] all = [.. violations];
        string detail = all.Length == 0 ? "" : $"; {all.Length} violations: {string.Join("; ", all.Take(3))}";
        Check(description + detail, all.Length == 0);
    }

    public void Measure(string what, string value, string target = "", bool isMet = true)
    {
        _measures.Add((what, value, target, isMet));
        if (checksTargets && target != "")
            Check($"{what}: {value} (target: {target})", isMet);
    }

    public void Seconds(string what, double seconds, int? max = null)
    {
        double? limit = max + (isShort ? Outages.MaxMedianSeconds : 0);
        Measure(what, $"{seconds:0.0} s", limit is null ? "" : $"at most {limit:0.#} s", limit is null || seconds <= limit);
    }

    public void Count(string what, long count, int max) =>
        Measure(what, $"{count}", max == 0 ? "0" : $"at most {max}", count <= max);

    public void Elections(long count, int max) => Count("elections", count, max + (isShort ? 1 : 0));

    public IEnumerable<string[]> TableRows(RowResult etcd) =>
        _measures.Select(measure =>
            new[]
            {
                name,
                measure.What,
                measure.Value,
                measure.Target,
                etcd._measures.Find(other => other.What == measure.What).Value ?? "",
                measure.IsMet || !checksTargets ? "" : "MISSED",
            }
        );

    /// <summary>Deletes the nodes' data. The logs and the history stay until run.sh has seen that nothing failed.</summary>
    public void CleanUp()
    {
        foreach (string data in Directory.GetDirectories(Folder))
            Directory.Delete(data, recursive: true);
        if (_hasFailed)
            Console.WriteLine($"{name}: the logs are in {Folder}");
    }
}
