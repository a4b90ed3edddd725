using System.Runtime;

namespace RaftQueue.Runtime.Tests;

public sealed class JitWarmupTests
{
    [Fact]
    public void TheWarmupAppliesAndCompilesEveryKindOfCommand()
    {
        Assert.Equal(8, JitWarmup.Run());

        // Everything is compiled now, so a second run compiles almost nothing. A frequently called method may be recompiled once.
        long before = JitInfo.GetCompiledMethodCount(currentThread: true);
        JitWarmup.Run();
        Assert.InRange(JitInfo.GetCompiledMethodCount(currentThread: true) - before, 0, 10);
    }
}
