using MassTransit;

namespace Probes;

public sealed record Order(int Id);

/// <summary>Counts the messages that a failing consumer publishes. On the SQS transport, each of them would need SNS.</summary>
internal sealed class MassTransitProbe : IPublishObserver
{
    private int _published;

    public static async Task RunAsync(string name, Action<IReceiveEndpointConfigurator> configure)
    {
        var moved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var bus = Bus.Factory.CreateUsingInMemory(factory =>
        {
            factory.ReceiveEndpoint("orders", endpoint =>
            {
                configure(endpoint);
                endpoint.Handler<Order>(_ => throw new InvalidOperationException("The consumer always fails."));
            });
            factory.ReceiveEndpoint("orders_error", endpoint =>
            {
                endpoint.ConfigureConsumeTopology = false;
                endpoint.Handler<Order>(_ => Task.FromResult(moved.TrySetResult()));
            });
        });
        var probe = new MassTransitProbe();
        bus.ConnectPublishObserver(probe);
        await bus.StartAsync();
        var orders = await bus.GetSendEndpoint(new Uri("queue:orders"));
        await orders.Send(new Order(7));
        await moved.Task;
        await bus.StopAsync();
        Console.WriteLine($"MassTransit {name}: {probe._published} published");
    }

    public Task PrePublish<T>(PublishContext<T> context)
        where T : class => Task.FromResult(Interlocked.Increment(ref _published));

    public Task PostPublish<T>(PublishContext<T> context)
        where T : class => Task.CompletedTask;

    public Task PublishFault<T>(PublishContext<T> context, Exception exception)
        where T : class => Task.FromException(exception);
}
