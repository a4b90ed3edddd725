namespace RaftQueue.Runtime;

/// <summary>A multi-producer queue that a single loop drains in batches. The producers are responsible for bounding it.</summary>
internal sealed class Inbox<T>
{
    private readonly Lock _gate = new();
    private List<T> _incoming = [];
    private List<T> _taken = [];

    public bool IsEmpty
    {
        get
        {
            lock (_gate)
                return _incoming.Count == 0;
        }
    }

    /// <summary>Adds an item from any thread. The caller must wake the loop afterward.</summary>
    public void Add(T item)
    {
        lock (_gate)
            _incoming.Add(item);
    }

    /// <summary>
    /// Returns the items added since the last call, in order. The list is valid until the next call. Only the loop may call this.
    /// </summary>
    public List<T> TakeAll()
    {
        _taken.Clear();
        lock (_gate)
            (_incoming, _taken) = (_taken, _incoming);
        return _taken;
    }
}
