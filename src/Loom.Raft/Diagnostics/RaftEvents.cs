using Microsoft.Extensions.Logging;

namespace Loom.Raft.Diagnostics;

/// <summary>
/// The ids of the log events of the consensus layer (docs/reference/logging.md). Users filter by these ids, so never
/// change one.
/// </summary>
internal static class RaftEvents
{
    public static readonly EventId AddressTaken = new(2001, nameof(AddressTaken));
    public static readonly EventId PeerRefused = new(2002, nameof(PeerRefused));
    public static readonly EventId SlowApply = new(2003, nameof(SlowApply));
    public static readonly EventId HandOverFailed = new(2004, nameof(HandOverFailed));
    public static readonly EventId CloseFailed = new(2005, nameof(CloseFailed));
    public static readonly EventId LeadershipMoves = new(2006, nameof(LeadershipMoves));
    public static readonly EventId MemberLeaves = new(2007, nameof(MemberLeaves));
    public static readonly EventId MemberFailed = new(2008, nameof(MemberFailed));
    public static readonly EventId PeerMemoryDamaged = new(2009, nameof(PeerMemoryDamaged));
    public static readonly EventId DatacenterDiffers = new(2010, nameof(DatacenterDiffers));
    public static readonly EventId Forming = new(2011, nameof(Forming));
    public static readonly EventId DirectoryDamaged = new(2012, nameof(DirectoryDamaged));
    public static readonly EventId DirectoryPutAside = new(2013, nameof(DirectoryPutAside));
    public static readonly EventId ClusterFormed = new(2014, nameof(ClusterFormed));
    public static readonly EventId JoinsCluster = new(2015, nameof(JoinsCluster));
    public static readonly EventId PeerLostData = new(2016, nameof(PeerLostData));
    public static readonly EventId PeerMemoryNotWritten = new(2017, nameof(PeerMemoryNotWritten));
    public static readonly EventId MembershipProposed = new(2018, nameof(MembershipProposed));
    public static readonly EventId ThreadDidNotEnd = new(2019, nameof(ThreadDidNotEnd));
    public static readonly EventId LastCheckpointUnfinished = new(2020, nameof(LastCheckpointUnfinished));
    public static readonly EventId LastEntriesNotWritten = new(2021, nameof(LastEntriesNotWritten));
    public static readonly EventId LoopDidNotEnd = new(2022, nameof(LoopDidNotEnd));
    public static readonly EventId LoopEndedLate = new(2023, nameof(LoopEndedLate));
    public static readonly EventId LeaderUnfit = new(2024, nameof(LeaderUnfit));
    public static readonly EventId RiskAccepted = new(2025, nameof(RiskAccepted));
    public static readonly EventId SnapshotDiscarded = new(2026, nameof(SnapshotDiscarded));
    public static readonly EventId PausedForSpace = new(2027, nameof(PausedForSpace));
    public static readonly EventId ResumedWithSpace = new(2028, nameof(ResumedWithSpace));
    public static readonly EventId DataDiffers = new(2029, nameof(DataDiffers));
    public static readonly EventId LoopStalled = new(2030, nameof(LoopStalled));
    public static readonly EventId StateReplaced = new(2031, nameof(StateReplaced));
    public static readonly EventId StateNeeded = new(2032, nameof(StateNeeded));
    public static readonly EventId SnapshotRefused = new(2033, nameof(SnapshotRefused));
    public static readonly EventId SnapshotOffered = new(2034, nameof(SnapshotOffered));
    public static readonly EventId SnapshotDamaged = new(2035, nameof(SnapshotDamaged));
    public static readonly EventId SnapshotIntakeFailed = new(2036, nameof(SnapshotIntakeFailed));
    public static readonly EventId SnapshotSourceGivenUp = new(2037, nameof(SnapshotSourceGivenUp));
    public static readonly EventId SnapshotResumed = new(2038, nameof(SnapshotResumed));
    public static readonly EventId SnapshotReceived = new(2039, nameof(SnapshotReceived));
    public static readonly EventId SnapshotConnectionEnded = new(2040, nameof(SnapshotConnectionEnded));
    public static readonly EventId SnapshotSending = new(2041, nameof(SnapshotSending));
    public static readonly EventId SnapshotReadFailed = new(2042, nameof(SnapshotReadFailed));
    public static readonly EventId SnapshotSent = new(2043, nameof(SnapshotSent));
    public static readonly EventId MessageTooLarge = new(2044, nameof(MessageTooLarge));
    public static readonly EventId ServingFailed = new(2045, nameof(ServingFailed));
    public static readonly EventId ListenWarning = new(2046, nameof(ListenWarning));
    public static readonly EventId AcceptFailed = new(2047, nameof(AcceptFailed));
    public static readonly EventId ConnectionEnded = new(2048, nameof(ConnectionEnded));
    public static readonly EventId BadMessage = new(2049, nameof(BadMessage));
    public static readonly EventId ChannelEnded = new(2050, nameof(ChannelEnded));
    public static readonly EventId ConnectionRefused = new(2051, nameof(ConnectionRefused));
    public static readonly EventId PeerUnreachable = new(2052, nameof(PeerUnreachable));
    public static readonly EventId NotOnLinux = new(2053, nameof(NotOnLinux));
    public static readonly EventId ReadLeaseTaken = new(2054, nameof(ReadLeaseTaken));
    public static readonly EventId ObserverLeft = new(2055, nameof(ObserverLeft));
    public static readonly EventId SourceFound = new(2056, nameof(SourceFound));
    public static readonly EventId SourceLost = new(2057, nameof(SourceLost));
    public static readonly EventId ObserverFailed = new(2058, nameof(ObserverFailed));
    public static readonly EventId ObserverCapture = new(2060, nameof(ObserverCapture));
    public static readonly EventId ClockDiffers = new(2061, nameof(ClockDiffers));
    public static readonly EventId ClockAgrees = new(2062, nameof(ClockAgrees));
    public static readonly EventId ClockPaused = new(2063, nameof(ClockPaused));
    public static readonly EventId NoAgreedDate = new(2066, nameof(NoAgreedDate));
    public static readonly EventId ObserverIsNewer = new(2141, nameof(ObserverIsNewer));
    public static readonly EventId ObserverOfOtherCluster = new(2142, nameof(ObserverOfOtherCluster));
    public static readonly EventId BulkWorkGoesOn = new(2143, nameof(BulkWorkGoesOn));
    public static readonly EventId VoteGiven = new(2070, nameof(VoteGiven));
    public static readonly EventId VoteKept = new(2071, nameof(VoteKept));
    public static readonly EventId LogDamaged = new(2072, nameof(LogDamaged));
    public static readonly EventId LogRepaired = new(2073, nameof(LogRepaired));
    public static readonly EventId WritesStalled = new(2074, nameof(WritesStalled));
    public static readonly EventId WritesResumed = new(2075, nameof(WritesResumed));
    public static readonly EventId LogFilesDeleted = new(2076, nameof(LogFilesDeleted));
    public static readonly EventId LogFilesRenewed = new(2077, nameof(LogFilesRenewed));
    public static readonly EventId DirectoryLost = new(2078, nameof(DirectoryLost));
    public static readonly EventId LinesDropped = new(2079, nameof(LinesDropped));
    public static readonly EventId FeatureLevelRaised = new(2150, nameof(FeatureLevelRaised));
    public static readonly EventId FormationRefused = new(2151, nameof(FormationRefused));
    public static readonly EventId RestoredSettingsReplaced = new(2152, nameof(RestoredSettingsReplaced));
    public static readonly EventId StateTooLarge = new(2160, nameof(StateTooLarge));
}
