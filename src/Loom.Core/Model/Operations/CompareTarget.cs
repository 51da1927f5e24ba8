using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>The property of a key that a condition compares.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CompareTarget>))]
public enum CompareTarget
{
    /// <summary>The key's version, which is 0 if the key does not exist.</summary>
    Version = 0,

    /// <summary>The revision at which the key was created, or 0 if it does not exist.</summary>
    Create = 1,

    /// <summary>The revision at which the key was last written, or 0 if it does not exist.</summary>
    Mod = 2,

    /// <summary>The key's value. A key that does not exist fails every condition on its value.</summary>
    Value = 3,

    /// <summary>The id of the key's lease, or 0 if it has none.</summary>
    Lease = 4,

    /// <summary>
    /// The number of keys in the range. With it, a transaction notices that a key of a range was deleted, without a
    /// condition for each key. etcd has no such condition.
    /// </summary>
    Count = 5,
}
