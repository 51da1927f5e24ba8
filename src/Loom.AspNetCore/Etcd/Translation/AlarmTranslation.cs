using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd.Translation;

/// <summary>
/// Alarms in etcd's words. etcd has one alarm for space, we have two (the state is at its quota; a member's disk is
/// nearly full): both are shown as NOSPACE of their member, once, and disarming NOSPACE disarms both.
/// </summary>
internal static class AlarmTranslation
{
    /// <summary>
    /// The type under which Loom's own command disarms LOSTWRITES. etcd has no such alarm, and its clients take each alarm
    /// for a reason to stop. So no list shows it.
    /// </summary>
    public const Wire.AlarmType LostWrites = (Wire.AlarmType)100;

    /// <summary>All alarms that etcd's clients know, in a stable order.</summary>
    public static IEnumerable<Wire.AlarmMember> All(IReadOnlyList<Alarm> alarms) =>
        alarms.Where(alarm => alarm.Kind != AlarmKind.LostWrites).Select(Of).Distinct();

    /// <summary>Those of a type; NONE: all.</summary>
    public static IEnumerable<Wire.AlarmMember> Only(Wire.AlarmType type, IReadOnlyList<Alarm> alarms) =>
        All(alarms).Where(alarm => type == Wire.AlarmType.None || alarm.Alarm == type);

    public static Wire.AlarmMember Of(Alarm alarm) =>
        new()
        {
            MemberID = alarm.MemberId.Value,
            Alarm = alarm.Kind switch
            {
                AlarmKind.NoSpace or AlarmKind.LowDisk => Wire.AlarmType.Nospace,
                AlarmKind.Corrupt => Wire.AlarmType.Corrupt,
                AlarmKind.LostWrites => LostWrites,
                _ => throw new ArgumentOutOfRangeException(nameof(alarm)),
            },
        };

    /// <summary>
    /// Which of ours an etcd alarm stands for; a call that names none or an unknown one disarms nothing, and cannot
    /// raise it.
    /// </summary>
    public static IReadOnlyList<AlarmKind> Kinds(Wire.AlarmType type, bool raises) =>
        type switch
        {
            Wire.AlarmType.Nospace => raises ? [AlarmKind.NoSpace] : [AlarmKind.NoSpace, AlarmKind.LowDisk],
            Wire.AlarmType.Corrupt => [AlarmKind.Corrupt],
            LostWrites when !raises => [AlarmKind.LostWrites],
            _ => raises ? [0] : [],
        };

    public static string Name(Wire.AlarmType type) =>
        type switch
        {
            Wire.AlarmType.Nospace => "NOSPACE",
            Wire.AlarmType.Corrupt => "CORRUPT",
            LostWrites => "LOSTWRITES",
            _ => "NONE",
        };
}
