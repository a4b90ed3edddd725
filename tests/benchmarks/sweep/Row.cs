namespace RaftQueue.Sweep;

/// <summary>One line of the report.</summary>
/// <param name="Size">The usual value of <see cref="Trial.Size"/>.</param>
/// <param name="Item">What the cost is divided by.</param>
/// <param name="RunAsync">Prepares the inputs, measures once, and checks that the work was done.</param>
internal sealed record Row(string Name, int Size, string Item, Func<Trial, Task> RunAsync)
{
    public int Shards { get; init; } = 1;

    /// <summary>Whether the cluster has TLS for clients and between its nodes, and the client an access token.</summary>
    public bool Secure { get; init; }

    /// <summary>The row that does the same work without the feature, and with which the report also compares this one.</summary>
    public Row? Peer { get; init; }

    /// <summary>Returns the same work under another name, to be compared with this row.</summary>
    public Row Variant(string name) => this with { Name = name, Peer = this };
}
