using RaftQueue.Primitives;
using static RaftQueue.Simulation.DirectedScenarios;
using static RaftQueue.Simulation.FaultPattern;
using static RaftQueue.Simulation.Shapes;

namespace RaftQueue.Simulation;

/// <summary>
/// Lists each mutant with the runs that expose it soonest, and the mutants that the simulator cannot expose, with the reason.
/// </summary>
internal static class MutantCatalog
{
    public static IReadOnlyList<MutantCase> Caught { get; } =
    [
        new(Mutant.VoteBeforeDurable, "P10", 25, Rounds(3, 4, 3_000, VoteIsForgotten)),
        new(Mutant.ReadBeforeOwnTermEntry, "P6", 40, Often(Isolate, Die, Disconnect)),
        new(Mutant.MatchBeyondPrefix, "P10", 60, Busy(Often(Isolate, OneWay, Die))),
        new(
            Mutant.LateAppendTruncates,
            "the commit index does not exceed the last index",
            60,
            Busy(Replayed(Often(Disconnect, Isolate, Die)))
        ),
        new(Mutant.LogNotRestartedAfterInstall, "appended entries follow a stored entry", 60, Big(Often(Isolate, Wipe, Wipe))),
        new(Mutant.RenameNotSynced, "P10", 60, Often(AllCrash, PowerRound, LosePower)),
        new(Mutant.TimerResetWithoutVote, "P11", 60, Often(Isolate, Die, LosePower), TryFirst: 6),
        new(Mutant.MembershipAtCommit, "P10", 60, Often(Wipe, Wipe, Isolate, Die)),
        new(
            Mutant.UncommittedMembershipInCheckpoint,
            "a checkpoint holds the membership in effect at its index",
            60,
            Big(Often(Wipe, Wipe, Isolate, CutPair))
        ),
        new(Mutant.WallClockStamps, "P5", 10, Often(JumpWall, Isolate)),
        new(Mutant.StaleAppliedIndex, "P10", 20, Big(Often(Die, LosePower))),
        new(Mutant.ApplyDependsOnNode, "P10", 10, Often(Die)),
        new(Mutant.RetryAppliedTwice, "P9", 40, Often(Disconnect, Isolate, Die)),
        new(Mutant.LostLeadershipDecides, "P1", 40, Often(Isolate, OneWay, Pause)),
        new(Mutant.StaleTokenAccepted, "P2", 10, Often(Die)),
        new(Mutant.LateAckFinishesOtherWork, "P2", 160, Clients(12, 20, Often(Die)), TryFirst: 4),
        new(Mutant.AnyVerbIsARepeat, "P3", 20, Often(Die)),
        new(Mutant.ReadyJobsNotLeased, "P11", 20, Often(Die)),
        new(Mutant.NoWakeOnReadyJob, "P11", 20, Often(Die), TryFirst: 6),
        new(Mutant.NoWakeOnUnusedReservation, "P11", 20, Often(Die)),
        new(Mutant.ReservedTreatedAsLeased, "P6", 20, Often(Die)),
        new(Mutant.NoWakeOnFinishedJob, "P11", 20, Often(Die)),
        new(Mutant.NoWakeOnFreeCapacity, "P11", 20, Often(Die)),
        new(Mutant.RequestsNotResent, "P11", 20, Often(Die)),
        new(Mutant.KeyFreeWhenLeased, "P4", 40, Often(Die), TryFirst: 10),
        new(Mutant.TimersDoNotBumpVersion, "P8", 40, Clients(12, 20, Often(Die))),
        new(Mutant.BulkRetriesSucceeded, "P3", 20, Operating(Often(Die))),
        new(Mutant.LeaseIgnoresBulkCancel, "P16", 40, Operating(Busy(Often(Die)))),
        new(Mutant.FailedJobKeepsItsSlot, "P10", 20, Limiting(Often(Die))),
        new(Mutant.ExpiredLeaseKeepsItsPermit, "P10", 20, Limiting(Often(Die))),
        new(Mutant.FailedJobLeavesItsGroup, "P7", 20, Often(Die)),
        new(Mutant.SequenceReturnsReversed, "P7", 20, Often(Die)),
        new(Mutant.GroupKeepsItsTurn, "P6", 20, Often(Die)),
        new(Mutant.ScheduleFiresTwiceAtFailover, "P12", 20, Scheduling(Often(Die))),
        new(Mutant.ScheduleIgnoresEnd, "P12", 20, Scheduling(Often(Die))),
        new(Mutant.DeadLetterWithoutKey, "P13", 40, Limiting(Shards(Often(Die)))),
        new(Mutant.FollowUpsWithoutKey, "P13", 20, Shards(Often(Die))),
        new(Mutant.BackupWithoutPause, "P17", 30, BackingUp(Shards(Often(3, 5_000, Die)))),
        new(Mutant.RestoreDropsMessages, "P17", 30, BackingUp(Shards(Often(3, 5_000, Die)))),
        new(Mutant.FollowUpsOnlyOnReceivingNode, "P10", 20, Often(Die)),
        new(Mutant.DependentStartsEarly, "P15", 20, Often(Die)),
        new(Mutant.DependentNeverStarts, "P15", 20, Often(Die)),
        new(Mutant.RetryIgnoresFailedDependency, "P15", 40, Operating(Often(Die))),
        new(Mutant.DependentNotRetriedWithDependency, "P15", 300, Operating(Often(Die)), TryFirst: 41),
        new(Mutant.DependentIsDeadLettered, "P15", 100, Limiting(Often(Die))),
        new(Mutant.OperationRestartsScan, "P10", 40, Operating(Busy(VeryBig(Often(Die, LosePower))))),
        new(Mutant.KeyWindowInSeconds, "P9", 20, Often(Die)),
        new(Mutant.LeaderCountsUnsynced, "P10", 60, Often(3, 300, PowerRound, LosePower, HangLog)),
        new(
            Mutant.DedupLostFromCheckpoint,
            "P10",
            60,
            Busy(Late(VeryBig(Often(Die, LosePower, Disconnect, Disconnect, Isolate))))
        ),
        new(Mutant.AcknowledgedBeforeSync, "P10", 60, Often(3, 200, PowerRound, LosePower, HangLog, HangLog)),
        new(
            Mutant.SyncErrorIgnored,
            "P10",
            25,
            Often(3, 250, DiskError, DiskError, LosePower, LosePower, PowerRound),
            TryFirst: 8
        ),
        new(Mutant.SyncRetried, "P10", 25, Often(3, 250, DiskError, DiskError, LosePower, LosePower, PowerRound), TryFirst: 8),
        new(Mutant.CutOffLeaderReads, "P6", 20, Often(Isolate)),
        new(Mutant.CutOffLeaderCommits, "P10", 20, Often(Isolate)),
        new(Mutant.LongerLogIsNewer, "P10", 25, Clients(100, 800, Rounds(3, 4, 3_000, LongerTailReturns))),
        new(
            Mutant.MissingTermReadAsZero,
            "committed entries are in the log of every later leader",
            40,
            VeryBig(Rounds(3, 2, 6_000, FollowerIsAwayForLong))
        ),
        new(Mutant.HigherTermNotReported, "P11", 25, Clients(2, 300, Rounds(3, 1, 2_000, TransferToMuteNode))),
        new(Mutant.MembershipBeforeTermCommit, "P10", 25, Rounds(5, 3, 4_000, LeaderDiesInAChange)),
        new(Mutant.OldTermCommittedByCounting, "P10", 25, Rounds(5, 15, 400, LeadersFail)),
        new(Mutant.LeaseRestartsAtFailover, "P1", 20, Often(Isolate, Die)),
        new(Mutant.TimersOnlyInLeaderMemory, "P11", 25, Clients(2, 1_000, Often(3, 1_500, Die, Stop))),
        new(Mutant.VoteClearedOnStepDown, "P10", 25, Replayed(Rounds(3, 6, 1_200, VotesSplit))),
        new(Mutant.LateReplyConfirmsRead, "P6", 25, Clients(12, 30, Rounds(3, 4, 2_500, ResponsesArriveLate))),
        new(Mutant.ReadReplyCountsTwice, "P6", 25, Clients(12, 30, Rounds(5, 4, 2_500, OneFollowerStays))),
        new(Mutant.TermMismatchAccepted, "P10", 25, Clients(100, 800, Rounds(3, 6, 2_500, TwoLeadersLater))),
        new(Mutant.WipedNodeVotes, "P10", 25, Rounds(3, 3, 4_000, VoterIsWiped)),
        new(Mutant.CommitByRepliesReceived, "P10", 25, Rounds(3, 10, 400, LeadersFail)),
        new(Mutant.MembershipKeptOnTruncation, "P10", 25, Rounds(5, 3, 4_000, MembershipIsOverwritten)),
        new(Mutant.JointQuorumIgnoresOutgoing, "P10", 25, Rounds(3, 3, 3_500, NewVoterAndHalfAreAlone)),
        new(Mutant.TermBeforeDurable, "P10", 25, Rounds(5, 3, 2_000, TermIsForgotten)),
        new(Mutant.HungLeaderStays, "P11", 25, Often(3, 300, HangLog)),
        new(Mutant.CorruptionTreatedAsTornTail, "P10", 25, Clients(1, 500, Rounds(3, 10, 1_000, LogIsCorrupted))),
        new(Mutant.NoPreVote, "P11", 25, MinorityStaysDeaf(Often(3, 2_000, Isolate, Die)), TryFirst: 13),
        new(Mutant.StaleHardStateUsed, "P10", 25, Rounds(3, 10, 1_000, HardStateIsCorrupted)),
        new(Mutant.MembershipsOverlap, "P10", 25, Often(Wipe, ChangeMembers, Die)),
        new(Mutant.StepOnOneClock, "P5", 25, Often(JumpWall, Isolate)),
        new(Mutant.QuotaIgnoresOtherShards, "P6", 20, WithQuotas(Shards(Often(3, 2_000, Die)))),
        new(Mutant.UnboundedRequests, "P11", 25, Rejecting(4, Clients(40, 20, Often(Isolate, Die)))),
        new(Mutant.RevokedTokenGetsEmptyLease, "P19", 20, WithTokens(Often(3, 2_000, Die)), TryFirst: 8),
        new(Mutant.OvertakenResumeStateWins, "P20", 20, WithLongJobs(Often(3, 2_000, Die))),
        new(Mutant.RetriedExternalJobIsLeased, "P21", 20, WithLongJobs(Operating(Often(3, 2_000, Die)))),
        new(Mutant.WaitUsesAnAttempt, "P22", 20, WithLongJobs(Often(3, 2_000, Die))),
        new(Mutant.SuccessorDoesNotWait, "P25", 20, WithOrderedWork(Often(3, 2_000, Die))),
        new(Mutant.FailedJobIsRemoved, "P26", 20, WithOrderedWork(Often(3, 2_000, Die))),
        new(Mutant.RetriedJobLosesItsPlace, "P7", 20, WithOrderedWork(Often(3, 2_000, Die))),
        new(Mutant.DeadJobFreesHeldGroup, "P7", 20, WithOrderedWork(Often(3, 2_000, Die))),
        new(Mutant.ReleaseMissesEarlierMessage, "P23", 5, RunCase.Draw) { Scenario = MessageRun.Check },
        .. MutantPages.Caught,
        new(Mutant.UpgradeIgnoresDisconnectedMembers, "P18", 5, Upgrading(OldNodeIsDownDuringUpgrade)),
        new(Mutant.ShardsDoNotFollowUpgrade, "P18", 5, Shards(Upgrading(UpgradeIsInterrupted))),
    ];

    public static IReadOnlyList<(Mutant Mutant, string Reason)> Others { get; } =
    [
        (
            Mutant.ReceivedCheckpointNotSynced,
            "opening a checkpoint syncs it, and a torn checkpoint fails its checksums and is fetched again"
        ),
    ];

    private static Func<ulong, RunCase> Upgrading(Func<SplitMix64, FaultEvent[]> scenario) =>
        OnPreviousRelease(Clients(1, 500, Rounds(3, 1, 3_000, scenario)));
}
