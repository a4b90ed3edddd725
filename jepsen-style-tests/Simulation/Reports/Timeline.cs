using System.Globalization;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// The ordered events of a run. It keeps the newest lines of each node, and can stream all lines as they are added.
/// </summary>
internal sealed class Timeline(FakeClock clock)
{
    /// <summary>
    /// The lines kept per node, enough to still show the context of a call that a checker reports at the end of the run.
    /// </summary>
    private const int KeptPerNode = 1_000;

    private const int ShownPerNode = 60;
    private const int ContextPerNode = 40;
    private const int FinalPerNode = 15;

    private readonly SortedDictionary<int, Queue<TimelineEntry>> _entries = [];
    private long _order;

    /// <summary>An optional callback that receives each line as it is added.</summary>
    public Action<string>? Watch { get; set; }

    /// <summary>Adds a line. Node 0 means the whole cluster, and is used for faults and client events.</summary>
    public void Add(int node, string text)
    {
        if (!_entries.TryGetValue(node, out Queue<TimelineEntry>? entries))
            _entries.Add(node, entries = new Queue<TimelineEntry>());
        if (entries.Count == KeptPerNode)
            entries.Dequeue();
        var entry = new TimelineEntry(clock.MonotonicMicroseconds, _order++, node, text);
        entries.Enqueue(entry);
        Watch?.Invoke(entry.ToString());
    }

    /// <summary>Passes a line to the callback without keeping it.</summary>
    public void Show(string text) => Watch?.Invoke(new TimelineEntry(clock.MonotonicMicroseconds, 0, 0, text).ToString());

    /// <summary>Returns the last lines of the cluster and of each node, merged in time order.</summary>
    public override string ToString() => Joined(_entries.Values.SelectMany(entries => entries.TakeLast(ShownPerNode)));

    /// <summary>
    /// Returns each node's last lines before an event and the final lines of the run, merged with the given calls.
    /// </summary>
    /// <param name="untilMicroseconds">The time of the event; null for now.</param>
    /// <param name="calls">Additional lines that the timeline does not store.</param>
    public string Around(long? untilMicroseconds, IReadOnlyList<TimelineEntry> calls)
    {
        long until = untilMicroseconds ?? long.MaxValue;
        string before = Joined(
            _entries
                .Values.SelectMany(entries => entries.Where(entry => entry.Microseconds <= until).TakeLast(ContextPerNode))
                .Concat(calls.Where(call => call.Microseconds <= until))
        );
        List<TimelineEntry> after =
        [
            .. _entries
                .Values.SelectMany(entries => entries.TakeLast(FinalPerNode))
                .Concat(calls)
                .Where(entry => entry.Microseconds > until),
        ];
        string time = string.Create(CultureInfo.InvariantCulture, $"{until / 1000.0:F3}");
        return after.Count == 0 ? before : $"{before}\n(the last lines of the run, after {time} ms:)\n{Joined(after)}";
    }

    private static string Joined(IEnumerable<TimelineEntry> entries) =>
        string.Join('\n', entries.OrderBy(entry => entry.Microseconds).ThenBy(entry => entry.Order));
}
