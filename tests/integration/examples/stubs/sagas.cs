public sealed class AddressException : Exception;

public sealed class Shop
{
    private readonly List<string> _history = [];

    public Task ReserveAsync(Order order, string key) => RecordAsync("reserved");

    public Task RestockAsync(string key) => RecordAsync("restocked");

    public Task ChargeAsync(Order order, string key) => RecordAsync("charged");

    public Task RefundAsync(string key) => RecordAsync("refunded");

    public async Task ShipAsync(Order order, string key, CancellationToken cancellationToken)
    {
        bool isRetry = _history.Contains("carrier unavailable");
        await RecordAsync(isRetry ? "address unknown" : "carrier unavailable");
        throw isRetry ? new AddressException() : new IOException("The carrier is unavailable.");
    }

    private Task RecordAsync(string entry)
    {
        _history.Add(entry);
        return Console.Out.WriteLineAsync(string.Join(", ", _history));
    }
}
