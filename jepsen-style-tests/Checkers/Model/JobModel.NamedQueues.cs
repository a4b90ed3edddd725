namespace RaftQueue.Checkers.Model;

/// <summary>A queue that a schedule or a <c>deadLetterQueue</c> setting names is created, and kept while it is named.</summary>
public sealed partial class JobModel
{
    // How often each source queue has named a dead letter queue of this shard, minus how often it has dropped it.
    private readonly Dictionary<(string Queue, string Source), int> _namings = [];

    private bool HasRoomForQueue => _queues.Count < Settings.MaxQueues;

    /// <summary>Applies another shard's report that one of its queues has started or stopped naming a queue.</summary>
    public string NameQueue(string name, string source, bool isNamed, (Int128 Key, Int128 Body)? key)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (key is { } given)
            Received.Add((given.Key, Now));
        CountNaming(name, source, isNamed);
        return Accept(key, "");
    }

    private bool IsNamed(ModelQueue queue) =>
        _schedules.Values.Any(schedule => schedule.Spec.Queue == queue.Name)
        || _namings.Any(naming => naming.Key.Queue == queue.Name && naming.Value != 0);

    private void CountNaming(string name, string source, bool isNamed)
    {
        int balance = _namings[(name, source)] = _namings.GetValueOrDefault((name, source)) + (isNamed ? 1 : -1);
        if (balance <= 0)
            StopNaming(name);
        else if (Queue(name) is null && HasRoomForQueue)
            AddQueue(name);
    }

    private void StopNaming(string name) => Queue(name)?.WasNamed = true;

    private void ChangeDeadLetterQueue(ModelQueue source, string? before)
    {
        string? after = source.Settings.DeadLetterQueue;
        if (before == after)
            return;
        foreach ((string? name, bool isNamed) in new[] { (before, false), (after, true) })
        {
            if (name is not null && IsOwn(name))
                CountNaming(name, source.Name, isNamed);
            else if (name is not null)
                Send(to: default, named: name);
        }
    }
}
