using RaftQueue.Testing;
using Xunit;

namespace Subscriptions.Tests;

public sealed class HandlerTests
{
    [Fact]
    public async Task AnExportAnnouncesItsFile()
    {
        var context = new TestJobContext();
        string file = await new ExportHandler().HandleAsync(new Export(7), context, CancellationToken.None);
        Assert.Equal([new Webhook(7, "export.ready", file)], context.GetFollowUpPayloads<Webhook>());
    }
}
