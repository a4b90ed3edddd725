using System.Transactions;

namespace RaftQueue.Client.Tests;

/// <summary>Tests that work is not stored as finished while a rollback could still undo it.</summary>
public sealed class TransactionTests : ResumingFixture
{
    [Theory]
    [InlineData("step")]
    [InlineData("advance")]
    [InlineData("wait")]
    [InlineData("sleep")]
    public async Task ACallInATransactionIsRejected(string kind)
    {
        await RunAsync(() => InTransactionAsync(() => Use(kind)));
        AssertRejected("Transaction.Current is open");
        Assert.Empty(Ran);
    }

    [Fact]
    public async Task ACompletedScopeOfAnEnclosingStepIsStillOpen()
    {
        await RunAsync(() => Context.StepAsync("outer", async () =>
            {
                using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
                scope.Complete();
                await Step("inner");
            }));
        AssertRejected("Transaction.Current is open");
    }

    [Fact]
    public async Task ATransactionInsideAStepDoesNotAffectItsSibling()
    {
        await RunAsync(() => Task.WhenAll(Context.StepAsync("a", () => InTransactionAsync(() => Task.Delay(1))), Step("b")));
        AssertSucceeded("b");
    }

    private static async Task InTransactionAsync(Func<Task> work)
    {
        using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
        await work();
        scope.Complete();
    }
}
