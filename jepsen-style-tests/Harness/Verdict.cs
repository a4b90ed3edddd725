namespace RaftQueue.Harness;

/// <summary>Counts what holds and says what does not.</summary>
internal sealed class Verdict
{
    public int Passed { get; private set; }

    public int Failed => Failures.Count;

    /// <summary>What does not hold.</summary>
    public List<string> Failures { get; } = [];

    public void Check(string meaning, bool holds)
    {
        if (holds)
        {
            Passed++;
            return;
        }

        Failures.Add(meaning);
        Console.WriteLine($"FAILED: {meaning}");
    }
}
