namespace RaftQueue.Harness;

/// <summary>
/// Measures when the machine itself stalls, so that a suite does not blame the cluster for that time. One thread sleeps briefly
/// and syncs a small file in turns. A turn that takes too long shows that the processors or the disk served no process in time.
/// </summary>
internal static class MachineStalls
{
    private const double PauseSeconds = 0.02;
    private const double MinStallSeconds = 0.1;

    private static readonly List<(double Start, double End)> Stalls = [];
    private static double _turnStart = double.NaN;

    /// <summary>Starts measuring, until the process exits. Further calls do nothing.</summary>
    public static void Start()
    {
        lock (Stalls)
        {
            if (!double.IsNaN(_turnStart))
                return;
            _turnStart = Clock.Now;
        }

        new Thread(Measure) { Name = "machine stalls", IsBackground = true }.Start();
    }

    /// <summary>Returns the seconds between two times of <see cref="Clock"/> during which the machine did not stall.</summary>
    public static double RunningSeconds(double start, double end)
    {
        lock (Stalls)
        {
            // The current turn counts too, because after a stall the caller may run before the measuring thread.
            return end
                - start
                - Stalls
                    .Append((Start: _turnStart, End: Clock.Now))
                    .Where(stall => stall.End - stall.Start > MinStallSeconds)
                    .Sum(stall => Math.Max(0, Math.Min(end, stall.End) - Math.Max(start, stall.Start)));
        }
    }

    private static void Measure()
    {
        // The suites keep the nodes' data in the temporary directory too. The open file outlives its name.
        string path = Path.GetTempFileName();
        using var file = new FileStream(path, FileMode.Open);
        File.Delete(path);
        while (true)
        {
            Clock.Sleep(PauseSeconds);
            file.Position = 0;
            file.WriteByte(0);
            file.Flush(flushToDisk: true);
            lock (Stalls)
            {
                double now = Clock.Now;
                if (now - _turnStart > MinStallSeconds)
                    Stalls.Add((_turnStart, now));
                _turnStart = now;
            }
        }
    }
}
