namespace RaftQueue.Upgrade;

/// <summary>Prints and counts the suite's checks.</summary>
internal sealed class Checks
{
    public int Passed { get; private set; }

    public int Failed { get; private set; }

    /// <param name="detail">What was observed. It is printed only if the check fails.</param>
    public void That(string name, bool holds, string detail = "")
    {
        Console.WriteLine(holds ? $"ok      {name}" : $"FAILED  {name}: {detail}");
        if (holds)
            Passed++;
        else
            Failed++;
    }
}
