using System.Runtime.CompilerServices;

namespace RaftQueue.TestKit.Nodes;

/// <summary>Waits for a condition instead of a fixed time, so that a slow machine delays a test without failing it.</summary>
public static class Eventually
{
    /// <summary>
    /// How long to wait for a condition. The value is generous, because its only purpose is to keep a failing test from hanging.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    public static Task TrueAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        TrueAsync(() => Task.FromResult(condition()), text);

    public static async Task TrueAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        using var timeout = new CancellationTokenSource(Timeout);
        while (!await condition())
        {
            Assert.False(timeout.IsCancellationRequested, $"Timed out waiting for: {text}");
            await Task.Delay(20, CancellationToken.None);
        }
    }

    /// <summary>
    /// Repeats a GET until the response contains <paramref name="text"/>, and returns that response. Retrying is necessary
    /// because <c>/metrics</c> and <c>/v1/leases/waiting</c> omit data that the node cannot read within a second.
    /// </summary>
    public static async Task<Reply> GetContainingAsync(this HttpClient http, string path, string text)
    {
        Reply reply = null!;
        await TrueAsync(
            async () => (reply = await http.GetReplyAsync(path)).Text.Contains(text, StringComparison.Ordinal),
            $"{text} in {path}"
        );
        return reply;
    }
}
