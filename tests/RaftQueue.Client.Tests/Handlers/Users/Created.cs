namespace RaftQueue.Client.Tests.Users;

public sealed record Created(int Id);
