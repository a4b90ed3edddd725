namespace RaftQueue.Client.Tests.Orders;

public sealed record Created(int Id);
