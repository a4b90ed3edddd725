namespace Orders;

public sealed record Order(int Id, decimal Amount);
