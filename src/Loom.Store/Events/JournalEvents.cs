using Microsoft.Extensions.Logging;

namespace Loom.Store.Events;

/// <summary>
/// The events that are recorded in a member's journal (docs/reference/logging.md). Only those about an outage also go
/// to the host's log. Users filter by id, so never change or reuse one.
/// </summary>
internal static class JournalEvents
{
    public static readonly EventId MemberStarted = new(3401, nameof(MemberStarted));
    public static readonly EventId StopNotRecorded = new(3402, nameof(StopNotRecorded));
    public static readonly EventId MemberStops = new(3403, nameof(MemberStops));
    public static readonly EventId LeaderElected = new(3404, nameof(LeaderElected));
    public static readonly EventId QuorumLost = new(3405, nameof(QuorumLost));
    public static readonly EventId QuorumBack = new(3406, nameof(QuorumBack));
    public static readonly EventId MemberLost = new(3407, nameof(MemberLost));
    public static readonly EventId MemberBack = new(3408, nameof(MemberBack));
    public static readonly EventId MemberAdded = new(3409, nameof(MemberAdded));
    public static readonly EventId MemberRemoved = new(3410, nameof(MemberRemoved));
    public static readonly EventId RoleChanged = new(3411, nameof(RoleChanged));
    public static readonly EventId MemberChangeAsked = new(3412, nameof(MemberChangeAsked));
    public static readonly EventId JournalNotKept = new(3413, nameof(JournalNotKept));
    public static readonly EventId SettingChanged = new(3414, nameof(SettingChanged));
    public static readonly EventId FailedOver = new(3415, nameof(FailedOver));
    public static readonly EventId BackupOpened = new(3421, nameof(BackupOpened));
}
