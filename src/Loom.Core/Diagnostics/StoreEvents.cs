using Microsoft.Extensions.Logging;

namespace Loom.Core.Diagnostics;

/// <summary>
/// The ids of the store's log events (docs/reference/logging.md). Users filter by id, so never change one.
/// </summary>
internal static class StoreEvents
{
    public static readonly EventId WriteReportFailed = new(3301, nameof(WriteReportFailed));
    public static readonly EventId TrimmingFailed = new(3001, nameof(TrimmingFailed));
    public static readonly EventId LeaseExpiryRetried = new(3002, nameof(LeaseExpiryRetried));
    public static readonly EventId HistoryDroppedForQuota = new(3003, nameof(HistoryDroppedForQuota));
    public static readonly EventId HistoryNotDropped = new(3004, nameof(HistoryNotDropped));
    public static readonly EventId MaintenanceFailed = new(3005, nameof(MaintenanceFailed));
    public static readonly EventId LeaderDiskLow = new(3006, nameof(LeaderDiskLow));
    public static readonly EventId NoMajorityAgrees = new(3007, nameof(NoMajorityAgrees));
    public static readonly EventId Compacted = new(3008, nameof(Compacted));
    public static readonly EventId MaintenanceRetried = new(3009, nameof(MaintenanceRetried));
    public static readonly EventId PutsAccepted = new(3010, nameof(PutsAccepted));
    public static readonly EventId PutsRefused = new(3011, nameof(PutsRefused));
    public static readonly EventId AlarmRaised = new(3012, nameof(AlarmRaised));
    public static readonly EventId AlarmOver = new(3013, nameof(AlarmOver));
    public static readonly EventId TokenUseRetried = new(3014, nameof(TokenUseRetried));
    public static readonly EventId ConfigurationComplete = new(3016, nameof(ConfigurationComplete));
    public static readonly EventId ConfigurationAwaited = new(3017, nameof(ConfigurationAwaited));
    public static readonly EventId CampaignFailed = new(3018, nameof(CampaignFailed));
    public static readonly EventId ServiceLeads = new(3019, nameof(ServiceLeads));
    public static readonly EventId ServiceLeadEnded = new(3020, nameof(ServiceLeadEnded));
    public static readonly EventId ServiceFailed = new(3021, nameof(ServiceFailed));
    public static readonly EventId ServiceDisposeFailed = new(3022, nameof(ServiceDisposeFailed));
    public static readonly EventId ServiceOutlivesLead = new(3023, nameof(ServiceOutlivesLead));
    public static readonly EventId ServiceGivesWay = new(3024, nameof(ServiceGivesWay));
    public static readonly EventId QueueNotFollowed = new(3025, nameof(QueueNotFollowed));
    public static readonly EventId PlaceInQueueLost = new(3026, nameof(PlaceInQueueLost));
    public static readonly EventId LockLost = new(3027, nameof(LockLost));
    public static readonly EventId MembersDiffer = new(3028, nameof(MembersDiffer));
    public static readonly EventId SettingsOverruled = new(3029, nameof(SettingsOverruled));
    public static readonly EventId UnknownDatacenter = new(3030, nameof(UnknownDatacenter));
    public static readonly EventId RecordStoreFailed = new(3031, nameof(RecordStoreFailed));
    public static readonly EventId InstalledStateDamaged = new(3032, nameof(InstalledStateDamaged));
    public static readonly EventId CheckpointDamaged = new(3033, nameof(CheckpointDamaged));
    public static readonly EventId RecordsRebuilt = new(3034, nameof(RecordsRebuilt));
    public static readonly EventId RecordsDamaged = new(3035, nameof(RecordsDamaged));
    public static readonly EventId WatchesFailed = new(3036, nameof(WatchesFailed));
    public static readonly EventId RecordLost = new(3037, nameof(RecordLost));
    public static readonly EventId RecordsRepaired = new(3038, nameof(RecordsRepaired));
    public static readonly EventId LeasesNearLimit = new(3039, nameof(LeasesNearLimit));
    public static readonly EventId IndexBuilt = new(3041, nameof(IndexBuilt));
    public static readonly EventId IndexNotBuilt = new(3042, nameof(IndexNotBuilt));
    public static readonly EventId IndexHasDuplicates = new(3043, nameof(IndexHasDuplicates));
    public static readonly EventId IndexWorkFailed = new(3044, nameof(IndexWorkFailed));
    public static readonly EventId SubscriptionCopies = new(3045, nameof(SubscriptionCopies));
    public static readonly EventId SubscriptionSkips = new(3046, nameof(SubscriptionSkips));
    public static readonly EventId SubscriptionBegins = new(3047, nameof(SubscriptionBegins));
    public static readonly EventId MapIsReadOnly = new(3048, nameof(MapIsReadOnly));
    public static readonly EventId DirectoryAwaited = new(3050, nameof(DirectoryAwaited));
    public static readonly EventId OpenFailed = new(3051, nameof(OpenFailed));
    public static readonly EventId Erased = new(3052, nameof(Erased));
    public static readonly EventId RecordFileDeleted = new(3053, nameof(RecordFileDeleted));
    public static readonly EventId SlowQuery = new(3054, nameof(SlowQuery));
    public static readonly EventId Loading = new(3055, nameof(Loading));
    public static readonly EventId Loaded = new(3056, nameof(Loaded));
    public static readonly EventId ErrorDropped = new(3062, nameof(ErrorDropped));
    public static readonly EventId PausedAfterRestore = new(3070, nameof(PausedAfterRestore));
    public static readonly EventId ResumedAfterRestore = new(3071, nameof(ResumedAfterRestore));
    public static readonly EventId StoreEnded = new(3072, nameof(StoreEnded));
    public static readonly EventId RestartPostponed = new(3073, nameof(RestartPostponed));
    public static readonly EventId StateUnloaded = new(3085, nameof(StateUnloaded));
    public static readonly EventId ObserverCopyKept = new(3093, nameof(ObserverCopyKept));
}
