using RaftQueue.Server.Tests.LongJobs;
using static RaftQueue.Server.Tests.Rules.ScheduleRequests;

namespace RaftQueue.Server.Tests.Rules;

public sealed class CatchUpTests
{
    [Fact]
    public Task AScheduleCatchesUpThroughAQueueWithRoomForOneJob() => LongJobNode.RunAsync(1, node =>
        {
            const int Occurrences = 100;
            node.Ok("PUT /v1/queues/$a", "{'maxJobs':1}");
            node.Put("'everyMs':3000,'missed':'all','job':{'payload':1}", "$a");
            node.Advance(120_000);

            string runs = "";
            for (int second = 120; second < 3 * Occurrences; second++)
            {
                runs += node.Drain("$a");
                node.Advance(1_000);
            }

            Assert.InRange(runs.Count(run => run == '1'), Occurrences - 1, Occurrences);
        });
}
