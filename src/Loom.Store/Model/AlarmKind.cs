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
}
