namespace RaftQueue.Server.Tests.Releases;

public sealed partial class SavedReleaseTests
{
    public static TheoryData<string, bool> Version5Cases() =>
        CasesOf(Releases().Where(release => !release.StartsWith("1.", StringComparison.Ordinal)));

    [Theory]
    [MemberData(nameof(Version5Cases))]
    public async Task TheStateOfVersion5KeepsItsEffects(string version, bool isRestored)
    {
        await using var release = new OpenedRelease(version, isRestored);
        await release.StartAsync();
        Version5Stage[] stages = [.. release.Stages.Select(stage => new Version5Stage(release, stage))];
        foreach (Version5Stage stage in stages)
        {
            stage.AssertPatchesContinue();
            stage.AssertOnlyTheOutdatedVersionIsSkipped();
            stage.AssertDeadLetterReturnsWithItsSchedule();
            stage.AssertOnlyTheSqsQueueIsPermanent();
            stage.AssertLimitKeepsItsTag();
        }

        // This ends the backoffs and the default retention of succeeded jobs.
        release.Advance(2 * Hour);
        foreach (Version5Stage stage in stages)
        {
            stage.AssertSharedResultOutlastsItsJob();
            stage.AssertCompletedEventStays();
            stage.AssertDeduplicationKeys(areHeld: true);
            stage.AssertRunInOrder("successors", "predecessor", "successor");
            stage.AssertRunInOrder("placed", "placed-started", "placed-1", "placed-2", "placed-last");
            stage.FreePostponingQueue();
        }

        release.Advance(Hour);
        Array.ForEach(stages, stage => stage.AssertPostponedRunFollows());

        // This passes the end of the monthly schedule, and every default retention.
        release.Advance(TimeSpan.FromDays(46));
        foreach (Version5Stage stage in stages)
        {
            stage.AssertSchedulesEnd();
            stage.AssertUnreadMessagesStay();
            stage.AssertDeduplicationKeys(areHeld: false);
            stage.AssertGroupIsHeldUntilItsRetry();
        }
    }
}
