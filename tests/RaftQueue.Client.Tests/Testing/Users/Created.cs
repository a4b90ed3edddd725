namespace RaftQueue.Testing.Tests.Users;

public sealed record Created(int Id);
