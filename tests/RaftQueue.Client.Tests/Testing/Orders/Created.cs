namespace RaftQueue.Testing.Tests.Orders;

public sealed record Created(int Id);
