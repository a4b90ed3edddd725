namespace RaftQueue.Checkers;

/// <summary>
/// All client calls of a run in order, and a hash of all events. Two runs with the same seed must have the same hash, which
/// verifies that the simulation is deterministic.
/// </summary>
public sealed class History(Func<long> nowMicroseconds, Action<string> report)
{
    private readonly List<Operation> _operations = [];
    private long _lastNs;

    /// <summary>Creates a completed history from operations that were read from a file.</summary>
    public History(IEnumerable<Operation> operations)
        : this(static () => 0, static _ => { }) => _operations.AddRange(operations);

    public IReadOnlyList<Operation> Operations => _operations;

    /// <summary>An optional observer that is called when a call starts (with false) and when it returns (with true).</summary>
    public Action<Operation, bool>? Observer { get; set; }

    public ulong EventHash { get; private set; } = 14695981039346656037;

    public int NextId => _operations.Count + 1;

    /// <summary>Returns the current time in nanoseconds. Successive results increase strictly.</summary>
    public long NextNs() => _lastNs = Math.Max(_lastNs + 1, nowMicroseconds() * 1000);

    public IEnumerable<Operation> Ok(OperationKind kind) =>
        _operations.Where(operation => operation.Kind == kind && operation.IsOk);

    public IEnumerable<(Operation Call, Grant Grant)> Grants =>
        Ok(OperationKind.Lease).SelectMany(operation => operation.Grants.Select(grant => (operation, grant)));

    public void Add(Operation operation)
    {
        _operations.Add(operation);
        Event($"invoke {operation}");
        Observer?.Invoke(operation, false);
    }

    public void Returned(Operation operation)
    {
        operation.ReturnedNs = NextNs();
        Event($"return {operation}");
        Observer?.Invoke(operation, true);
    }

    /// <summary>Records a fault or another event that is not a call. These events are printed when the run fails.</summary>
    public void Fault(string description)
    {
        report(description);
        Event(description);
    }

    private void Event(string description)
    {
        // FNV-1a over the time and the text.
        ulong hash = (EventHash ^ (ulong)nowMicroseconds()) * 1099511628211;
        foreach (char character in description)
            hash = (hash ^ character) * 1099511628211;
        EventHash = hash;
    }
}
