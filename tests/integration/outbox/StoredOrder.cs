namespace RaftQueue.Orders;

/// <summary>A row of the table <c>orders</c>: the order's number, and the queue that has its job.</summary>
internal sealed class StoredOrder
{
    public long Number { get; set; }

    public required string Queue { get; set; }
}
