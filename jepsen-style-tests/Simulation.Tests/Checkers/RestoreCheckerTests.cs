using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class RestoreCheckerTests
{
    private static readonly ShardExchange s_message = new(CommandType.FollowUps, new ShardId(1), 7);
    private static readonly ShardExchange s_confirmation = s_message with { Type = CommandType.Delivered };
    private static readonly RestoreRecord s_empty = new() { Name = "backup" };

    [Fact]
    public void AcceptsAMessageAtEachStageOfItsDelivery()
    {
        RestoreChecker.Check(s_empty with { Pending = [(s_message, true)] });
        RestoreChecker.Check(s_empty with { BeforeBackup = [s_message], Pending = [(s_message, false)] });
        RestoreChecker.Check(s_empty with { BeforeBackup = [s_message, s_message, s_confirmation] });
    }

    [Fact]
    public void FindsALostMessage() => AssertFinds("is lost", s_empty with { BeforeBackup = [s_confirmation] });

    [Fact]
    public void FindsAnEffectWithoutItsCause() => AssertFinds("has no cause", s_empty with { BeforeBackup = [s_message] });

    [Fact]
    public void FindsADuplicate() =>
        AssertFinds("is duplicated", s_empty with { BeforeBackup = [s_message], Pending = [(s_message, true)] });

    [Fact]
    public void FindsAJobThatIsBlockedForever() => AssertFinds("blocked forever", s_empty with { Blocked = [("job", false)] });

    [Fact]
    public void FindsALostPermit() => AssertFinds("counts 1 permits as in use", s_empty with { Permits = [("stripe", 1)] });

    private static void AssertFinds(string finding, RestoreRecord restore) =>
        Assert.Contains(
            finding,
            Assert.Throws<PropertyViolatedException>(() => RestoreChecker.Check(restore)).Message,
            StringComparison.Ordinal
        );
}
