namespace RaftQueue.Client;

/// <summary>The handler, the body of a running step, or a function that lists children. Guarded by the run's lock.</summary>
/// <param name="key">The key of the step or the wait, or null for the handler.</param>
internal sealed class RunScope(ResumableRun run, RunScope? parent, string? key)
{
    public ResumableRun Run => run;

    public RunScope? Parent => parent;

    public string? Key => key;

    public bool IsListingChildren { get; init; }

    /// <summary>The keys that were used here and that no cursor contains yet, in order of their logical time.</summary>
    public List<(string Key, long UsedAt)> UsedKeys { get; } = [];

    /// <summary>The cursors that were opened here and that no other cursor contains yet.</summary>
    public List<CursorLoop> Cursors { get; } = [];

    public List<RunScope> RunningSteps { get; } = [];

    /// <summary>The number of follow-up jobs that were added here.</summary>
    public int FollowUps { get; set; }

    /// <summary>The logical time at which the step began.</summary>
    public long BeganAt { get; init; }

    /// <summary>Whether this step, or one that encloses it, ran at the same time as a sibling.</summary>
    public bool HasOverlapped
    {
        get => field || parent?.HasOverlapped == true;
        set;
    }

    /// <summary>Whether the exception that ends the run was thrown here, so that code may have been skipped.</summary>
    public bool IsInterrupted { get; set; }

    /// <summary>Removes and returns the keys that were used after a logical time.</summary>
    public string[] TakeKeys(long after)
    {
        int start = UsedKeys.Count;
        while (start > 0 && UsedKeys[start - 1].UsedAt > after)
            start--;
        if (start == UsedKeys.Count)
            return [];
        string[] keys = [.. UsedKeys.Skip(start).Select(used => used.Key)];
        UsedKeys.RemoveRange(start, keys.Length);
        return keys;
    }

    public override string ToString() => key is null ? "the handler" : Keys.Describe(key);
}
