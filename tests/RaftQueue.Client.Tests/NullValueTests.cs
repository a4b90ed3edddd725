using System.Reflection;

namespace RaftQueue.Client.Tests;

/// <summary>The client omits null fields, so it must itself reject those whose absence would mean something else.</summary>
public sealed class NullValueTests
{
    [Fact]
    public void NoCriterionOfAFilterAcceptsNull() =>
        Assert.All(typeof(JobFilter).GetProperties(), criterion =>
            Assert.IsType<ArgumentException>(
                Assert.Throws<TargetInvocationException>(() => criterion.SetValue(new JobFilter(), null)).InnerException
            )
        );

    [Fact]
    public void AnEmptyCriterionIsRejected()
    {
        Assert.Throws<ArgumentException>("Group", () => new JobFilter { Group = "" });
        Assert.Throws<ArgumentException>("Tags", () => new JobFilter { Tags = [] });
        Assert.Throws<ArgumentException>("States", () => new JobFilter { States = [] });
    }

    [Fact]
    public void JsonNullCannotReplaceAPayload() =>
        Assert.Throws<ArgumentException>(() => JobOutcome.Reschedule(TimeSpan.Zero, JsonText.Parse("null")));
}
