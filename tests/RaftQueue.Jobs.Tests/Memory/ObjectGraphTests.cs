using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Verifies the sizes that <see cref="ObjectGraph"/> reports, because the memory tests rely on it and it assumes the object
/// layout of the 64-bit runtime.
/// </summary>
public sealed class ObjectGraphTests
{
    [Fact]
    public void EachReachableObjectCountsOnce()
    {
        byte[] bytes = new byte[100];
        var graph = new ObjectGraph();
        Assert.Equal(24, graph.Add(new object()));
        Assert.Equal(32, graph.Add(new string('x', 5)));
        Assert.Equal(24 + (2 * 16) + 128, graph.Add(new (long, byte[])[] { (1, bytes), (2, bytes) }));
        Assert.Equal(0, graph.Add(bytes));
    }
}
