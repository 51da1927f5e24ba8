using Loom.Core.Records;

namespace Loom;

/// <summary>
/// Settings of a <see cref="LoomMap{TKey, TValue}"/>. The map copies them. Processes may differ in them.
/// </summary>
public sealed class LoomMapOptions
{
    /// <summary>
    /// How long a write may wait behind other callers and retry after conflicts, and how long it
    /// waits for the build of a unique index. The default is 30 s. It must be more than 0 and at most a day. It never ends an
    /// attempt that is under way.
    /// </summary>
    public TimeSpan ContentionTimeout { get; set; } = CommitLoop.DefaultTimeout;

    /// <summary>
    /// Whether the map compares its classes with the stored records before it uses them. The default is true. With false, a renamed
    /// property fails only the read of a record, as for a plain key, and each put reads the old record first. That is for an application with more than about 12,000 maps.
    /// </summary>
    public bool ChecksShape { get; set; } = true;

    /// <summary>
    /// Whether the key is the record's own id, if its class has one of that type: a property with <c>[Key]</c>, or named <c>Id</c>
    /// or like <c>OrderId</c> in <c>Order</c>. The default is true, so a write fails if the two differ, and so does the put of a new object with the id 0. Set it to false if the key
    /// means something else, as in a map from each customer's id to that customer's last order.
    /// </summary>
    public bool KeyIsId { get; set; } = true;

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(ContentionTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ContentionTimeout, TimeSpan.FromDays(1));
    }
}
