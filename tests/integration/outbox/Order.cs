namespace RaftQueue.Orders;

/// <summary>The payload of an order's job.</summary>
/// <param name="Number">The order number, which increases with each order of a writer.</param>
internal sealed record Order(long Number);
