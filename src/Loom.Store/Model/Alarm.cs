namespace Loom.Administration;

/// <summary>
/// A condition that needs attention, such as a full quota. Alarms are replicated, so all members refuse the same
/// writes.
/// </summary>
public readonly record struct Alarm
{
    /// <summary>
    /// The kind of the entry that pauses queues, schedules and subscriptions after a restore. It is stored and
    /// cleared like an alarm, but refuses no write, and is not shown as an alarm. No call can raise it.
    /// </summary>
    internal const AlarmKind RestorePause = (AlarmKind)5;

    /// <summary>Describes an alarm. To raise one, call <see cref="ILoomMaintenance.RaiseAlarmAsync"/>.</summary>
    public Alarm(AlarmKind kind, MemberId memberId, bool isAutomatic = false)
    {
        Kind = kind;
        MemberId = memberId;
        IsAutomatic = isAutomatic;
    }

    /// <summary>What is wrong, and which writes are refused because of it.</summary>
    public AlarmKind Kind { get; init; }

    /// <summary>The member that the alarm is about.</summary>
    public MemberId MemberId { get; init; }

    /// <summary>
    /// True if Loom raised the alarm, and will disarm it when its cause is gone. False if a call raised it: then it
    /// stays until <see cref="ILoomMaintenance.DisarmAlarmAsync"/>.
    /// </summary>
    public bool IsAutomatic { get; init; }
}
