using RaftQueue.Primitives;
using static RaftQueue.Simulation.Directed;
using static RaftQueue.Simulation.FaultPattern;
using static RaftQueue.Simulation.Shapes;

namespace RaftQueue.Simulation;

/// <summary>Every planted mistake with the runs that show it soonest, and those that the simulator cannot show, with the reason.</summary>
internal static class PlantedCatalog
{
    public static IReadOnlyList<PlantedCase> Caught { get; } =
    [
        new(PlantedBug.VoteBeforeDurable, "P10", 25, Rounds(3, 4, 3_000, VoteIsForgotten)),
        new(PlantedBug.ReadBeforeOwnTermEntry, "P6", 40, Often(Isolate, Die, Disconnect)),
        new(PlantedBug.MatchBeyondPrefix, "P10", 60, Busy(Often(Isolate, OneWay, Die))),
        new(PlantedBug.LateAppendTruncates, "what is committed is held", 60, Busy(Replayed(Often(Disconnect, Isolate, Die)))),
        new(PlantedBug.LogNotRestartedAfterInstall, "entries follow an entry that is held", 60, Big(Often(Isolate, Wipe, Wipe))),
        new(PlantedBug.RenameNotSynced, "P10", 60, Often(AllCrash, PowerRound, LosePower)),
        new(PlantedBug.TimerResetWithoutVote, "P11", 60, Often(Isolate, Die, LosePower)),
        new(PlantedBug.MembershipAtCommit, "P10", 60, Often(Wipe, Wipe, Isolate, Die)),
        new(PlantedBug.UncommittedMembershipInCheckpoint, "a checkpoint holds the membership in effect at its index", 60, Big(Often(Wipe, Wipe, Isolate, CutPair))),
        new(PlantedBug.WallClockStamps, "P5", 10, Often(JumpWall, Isolate)),
        new(PlantedBug.AppliedIndexApart, "P10", 20, Big(Often(Die, LosePower))),
        new(PlantedBug.ApplyLooksAtNode, "P10", 10, Often(Die)),
        new(PlantedBug.RetryAppliedTwice, "P9", 40, Often(Disconnect, Isolate, Die)),
        new(PlantedBug.LostLeadershipDecides, "P1", 40, Often(Isolate, OneWay, Pause)),
        new(PlantedBug.StaleTokenAccepted, "P2", 10, Often(Die)),
        new(PlantedBug.LateAckFinishesOtherWork, "P2", 160, Clients(12, 20, Often(Die))),
        new(PlantedBug.AnyVerbIsARepeat, "P3", 20, Often(Die)),
        new(PlantedBug.ReadyJobsNotGiven, "P11", 20, Often(Die)),
        new(PlantedBug.ReadyJobWakesNobody, "P11", 20, Often(Die)),
        new(PlantedBug.LeftJobsWakeNobody, "P11", 20, Often(Die)),
        new(PlantedBug.CountedOnIsTaken, "P6", 20, Often(Die)),
        new(PlantedBug.FinishedJobWakesNobody, "P11", 20, Often(Die)),
        new(PlantedBug.RoomWakesNobody, "P11", 20, Often(Die)),
        new(PlantedBug.RequestsNotSentAgain, "P11", 20, Often(Die)),
        new(PlantedBug.KeyFreeWhenLeased, "P4", 20, Often(Die)),
        new(PlantedBug.VersionKeptByTime, "P8", 40, Clients(12, 20, Often(Die))),
        new(PlantedBug.BulkRetriesSucceeded, "P3", 20, Operating(Often(Die))),
        new(PlantedBug.LeaseIgnoresBulkCancel, "P16", 40, Operating(Busy(Often(Die)))),
        new(PlantedBug.FailedJobKeepsItsSlot, "P10", 20, Limiting(Often(Die))),
        new(PlantedBug.ExpiredLeaseKeepsItsPlace, "P10", 20, Limiting(Often(Die))),
        new(PlantedBug.FailedJobLeavesItsGroup, "P7", 20, Often(Die)),
        new(PlantedBug.ScheduleFiresTwiceAtFailover, "P12", 20, Scheduling(Often(Die))),
        new(PlantedBug.DeadLetterWithoutKey, "P13", 40, Limiting(Shards(Often(Die)))),
        new(PlantedBug.FollowUpsWithoutKey, "P13", 20, Shards(Often(Die))),
        new(PlantedBug.BackupWithoutPause, "P17", 30, BackingUp(Shards(Often(3, 5_000, Die)))),
        new(PlantedBug.RestoreForgetsMessages, "P17", 30, BackingUp(Shards(Often(3, 5_000, Die)))),
        new(PlantedBug.FollowUpsOnlyWhereAsked, "P10", 20, Often(Die)),
        new(PlantedBug.DependentStartsEarly, "P15", 20, Often(Die)),
        new(PlantedBug.DependentNeverStarts, "P15", 20, Often(Die)),
        new(PlantedBug.RetryIgnoresFailedDependency, "P15", 40, Operating(Often(Die))),
        new(PlantedBug.DependentNotRetriedWithDependency, "P15", 300, Operating(Often(Die))),
        new(PlantedBug.DependentIsDeadLettered, "P15", 100, Limiting(Often(Die))),
        new(PlantedBug.OperationBeginsAgain, "P10", 40, Operating(Busy(VeryBig(Often(Die, LosePower))))),
        new(PlantedBug.KeyWindowInSeconds, "P9", 20, Often(Die)),
        new(PlantedBug.LeaderCountsUnsynced, "P10", 60, Often(3, 300, PowerRound, LosePower, HangLog)),
        new(PlantedBug.DedupLostFromCheckpoint, "P10", 60, Busy(Late(VeryBig(Often(Die, LosePower, Disconnect, Disconnect, Isolate))))),
        new(PlantedBug.AcknowledgedBeforeSync, "P10", 60, Often(3, 200, PowerRound, LosePower, HangLog, HangLog)),
        new(PlantedBug.SyncErrorIgnored, "P10", 25, Often(3, 250, DiskError, DiskError, LosePower, LosePower, PowerRound)),
        new(PlantedBug.SyncRetried, "P10", 25, Often(3, 250, DiskError, DiskError, LosePower, LosePower, PowerRound)),
        new(PlantedBug.CutOffLeaderReads, "P6", 20, Often(Isolate)),
        new(PlantedBug.CutOffLeaderCommits, "P10", 20, Often(Isolate)),
        new(PlantedBug.LongerLogIsNewer, "P10", 25, Clients(100, 800, Rounds(3, 4, 3_000, LongerTailReturns))),
        new(PlantedBug.MissingTermReadAsZero, "what is committed stands in every later leader's log", 40, VeryBig(Rounds(3, 2, 6_000, FollowerIsAwayForLong))),
        new(PlantedBug.HigherTermNotTold, "P11", 25, Clients(2, 300, Rounds(3, 1, 2_000, MuteNodeIsToLead))),
        new(PlantedBug.MembershipBeforeTermCommit, "P10", 25, Rounds(5, 3, 4_000, LeaderDiesInAChange)),
        new(PlantedBug.OldTermCommittedByCounting, "P10", 25, Rounds(5, 15, 400, LeadersFall)),
        new(PlantedBug.LeaseRestartsAtFailover, "P1", 20, Often(Isolate, Die)),
        new(PlantedBug.TimersOnlyInLeaderMemory, "P11", 25, Clients(2, 1_000, Often(3, 1_500, Die, Stop))),
        new(PlantedBug.VoteClearedOnStepDown, "P10", 25, Replayed(Rounds(3, 6, 1_200, VotesSplit))),
        new(PlantedBug.LateReplyConfirmsRead, "P6", 25, Clients(12, 30, Rounds(3, 4, 2_500, AnswersComeLate))),
        new(PlantedBug.ReadAnswerCountsTwice, "P6", 25, Clients(12, 30, Rounds(5, 4, 2_500, OneFollowerStays))),
        new(PlantedBug.MismatchTakenForMatch, "P10", 25, Clients(100, 800, Rounds(3, 6, 2_500, TwoLeadersLater))),
        new(PlantedBug.WipedNodeVotes, "P10", 25, Rounds(3, 3, 4_000, VoterIsWiped)),
        new(PlantedBug.CommitByRepliesReceived, "P10", 25, Rounds(3, 10, 400, LeadersFall)),
        new(PlantedBug.MembershipKeptOnTruncation, "P10", 25, Rounds(5, 3, 4_000, MembershipIsOverwritten)),
        new(PlantedBug.JointOfOneHalf, "P10", 25, Rounds(3, 3, 3_500, NewVoterAndHalfAreAlone)),
        new(PlantedBug.TermBeforeDurable, "P10", 25, Rounds(5, 3, 2_000, TermIsForgotten)),
        new(PlantedBug.HungLeaderStays, "P11", 25, Often(3, 300, HangLog)),
        new(PlantedBug.DamageTakenForTornTail, "P10", 25, Clients(1, 500, Rounds(3, 10, 1_000, LogIsDamaged))),
        new(PlantedBug.NoPreVote, "P11", 25, DeafOnesStay(Often(3, 2_000, Isolate, Die))),
        new(PlantedBug.OlderPromisesCount, "P10", 25, Rounds(3, 10, 1_000, PromisesAreDamaged)),
        new(PlantedBug.MembershipsOverlap, "P10", 25, Often(Wipe, ChangeMembers, Die)),
        new(PlantedBug.StepOnOneClock, "P5", 25, Often(JumpWall, Isolate)),
        new(PlantedBug.UnboundedRequests, "P11", 25, Refusing(4, Clients(40, 20, Often(Isolate, Die)))),
        .. PlantedPages.Caught,
    ];

    public static IReadOnlyList<(PlantedBug Bug, string Reason)> Others { get; } =
    [
        (PlantedBug.ReceivedCheckpointNotSynced, "opening a checkpoint syncs it, and a torn one is noticed by its checksums and fetched again"),
    ];
}
