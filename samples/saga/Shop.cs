using System.Collections.Concurrent;
using RaftQueue.Client;

namespace Saga;

public sealed class UndeliverableException(string address) : PermanentFailureException($"No carrier delivers to {address}.");

/// <summary>
/// Simulates a warehouse, a bank and a carrier. A step can run twice, so real calls pass an idempotency key: a UUID that
/// the producer adds to the payload for each attempt to pay.
/// </summary>
public sealed class Shop
{
    private readonly ConcurrentDictionary<(int Order, string Effect), bool> _attempted = new();

    public Task ReserveAsync(Order order) => CallAsync(order, "reserved");

    public Task RestockAsync(Order order) => CallAsync(order, "restocked");

    public Task ChargeAsync(Order order) => CallAsync(order, "charged");

    public Task RefundAsync(Order order) => CallAsync(order, "refunded", failsOnce: true);

    public Task ShipAsync(Order order) =>
        order.Address == "Atlantis"
            ? throw new UndeliverableException(order.Address)
            : CallAsync(order, "shipped", failsOnce: true);

    private async Task CallAsync(Order order, string effect, bool failsOnce = false)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(200));
        if (failsOnce && _attempted.TryAdd((order.Id, effect), true))
            throw new HttpRequestException("503 Service Unavailable");
        Console.WriteLine($"Order {order.Id} is {effect}");
    }
}
