namespace RaftQueue.Orders;

/// <summary>What an order's job has to say. Numbers rise in the order in which a writer makes them.</summary>
/// <param name="Number">The order's own.</param>
internal sealed record Order(long Number);
