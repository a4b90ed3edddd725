namespace RaftQueue.Harness;

/// <summary>Counts the checks that pass and prints those that fail.</summary>
internal sealed class Verdict
{
    public int Passed { get; private set; }

    public int Failed => Failures.Count;

    public List<string> Failures { get; } = [];

    public void Check(string description, bool holds)
    {
        if (holds)
        {
            Passed++;
            return;
        }

        Failures.Add(description);
        Console.WriteLine($"FAILED: {description}");
    }
}
