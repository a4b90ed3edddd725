namespace Orders;

/// <param name="PaymentId">Identifies one attempt to pay. The web application sets it.</param>
public sealed record Order(int Id, decimal Amount, Guid PaymentId = default);
