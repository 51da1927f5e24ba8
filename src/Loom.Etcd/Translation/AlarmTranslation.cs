using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Translation;

/// <summary>
/// Translates between Loom's alarms and etcd's. etcd has one alarm for space, and Loom has two: the state is at its
/// quota, or a member's disk is nearly full. Both are shown as one NOSPACE of their member, and disarming NOSPACE
/// disarms both.
/// </summary>
internal static class AlarmTranslation
{
    /// <summary>
    /// Returns those of the alarms that etcd's clients know, in a stable order. LOSTWRITES is left out, because they take
    /// each alarm for a reason to stop.
    /// </summary>
    public static IEnumerable<Wire.AlarmMember> All(IReadOnlyList<Alarm> alarms) =>
        alarms.Where(alarm => alarm.Kind != AlarmKind.LostWrites).Select(Of).Distinct();

    /// <summary>Returns the alarms of one type, or all of them if the type is NONE.</summary>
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
                _ => throw new ArgumentOutOfRangeException(nameof(alarm)),
            },
        };

    /// <summary>
    /// Returns the kinds of Loom's alarms that a call to raise or disarm this type acts on. NONE or an unknown type
    /// disarms nothing. For raising it gives the invalid kind 0, so that it cannot be raised.
    /// </summary>
    public static IReadOnlyList<AlarmKind> Kinds(Wire.AlarmType type, bool raises) =>
        type switch
        {
            Wire.AlarmType.Nospace => raises ? [AlarmKind.NoSpace] : [AlarmKind.NoSpace, AlarmKind.LowDisk],
            Wire.AlarmType.Corrupt => [AlarmKind.Corrupt],
            _ => raises ? [0] : [],
        };

    public static string Name(Wire.AlarmType type) =>
        type switch
        {
            Wire.AlarmType.Nospace => "NOSPACE",
            Wire.AlarmType.Corrupt => "CORRUPT",
            _ => "NONE",
        };
}
