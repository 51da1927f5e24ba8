using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>What an <see cref="Alarm"/> reports.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<AlarmKind>))]
public enum AlarmKind : byte
{
    // The numbers are in the log and in checkpoints: never renumber.

    /// <summary>
    /// The data has reached its quota (etcd's NOSPACE). All members refuse puts, but accept deletes and compactions,
    /// with which you can make room.
    /// </summary>
    NoSpace = 1,

    /// <summary>
    /// The copies of the data differ, and no majority agrees on one (etcd's CORRUPT). All members refuse writes of
    /// keys, and still serve reads.
    /// </summary>
    Corrupt = 2,

    /// <summary>
    /// The disk of the member is nearly full. Puts are refused only if so many voters are short of space that the
    /// others are no quorum. etcd's API shows this alarm as NOSPACE.
    /// </summary>
    LowDisk = 3,

    /// <summary>
    /// The member holds acknowledged writes that the cluster has lost, because other members were started from old
    /// copies of their disks. That member has ended, and its data directory may be the last copy. This alarm refuses no
    /// call, and etcd's API does not show it.
    /// </summary>
    LostWrites = 4,
}
