namespace RaftQueue.Orders;

/// <summary>A row of the <c>orders</c> table, with the order number and the queue of its job.</summary>
internal sealed class StoredOrder
{
    public long Number { get; set; }

    public required string Queue { get; set; }
}
