using Loom.Core.Records;

namespace Loom;

// How a map changes between releases: its version, and the indexes that it gives up.
public partial class LoomMap<TKey, TValue>
{
    /// <summary>
    /// Deletes an index with all its entries now. A running host that still
    /// declares it builds it again, so in a deployment use <see cref="RemoveIndex"/>.
    /// </summary>
    /// <param name="name">The name of the index. This object need not have it.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>Whether the store had such an index.</returns>
    public Task<bool> DropIndexAsync(string name, CancellationToken cancellationToken = default)
    {
        MapIndexes.CheckName(name);
        writer.ThrowIfInTransaction();
        return new IndexDefinitions(Store, Layout.Indexes).DropAsync(stored => stored.Name == name, cancellationToken);
    }

    /// <summary>
    /// Sets the version of the records that this object writes. Without this call it is 1. Call it before the first
    /// read or write, and then <see cref="ReadVersion"/> for each older version.
    /// A map cannot read, replace or delete a record of a higher version (OutdatedMap). So
    /// while servers of the old version run, call <see cref="KeepWritingVersion"/> too.
    /// </summary>
    /// <param name="version">2 or more.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has a version.</exception>
    public void SetVersion(int version)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 2);
        Layout.SetVersion(version);
    }

    /// <summary>
    /// Says how to read the records of an older version. Call it after <see cref="SetVersion"/>, once for each version that the
    /// map has had. The old class must have all members that those records store, or the map fails with ShapeMismatch.
    /// </summary>
    /// <param name="version">The older version.</param>
    /// <param name="serializer">The serializer that has written it, such as <c>LoomSerializer.Json&lt;CustomerV1&gt;()</c>.</param>
    /// <param name="upgrade">
    /// Converts an old value. It runs at each read, and the record stays as it is. It must depend on its argument alone, and keep
    /// all indexed values. Its exception becomes UnreadableRecord.
    /// </param>
    /// <exception cref="InvalidOperationException">
    /// This object has no higher version, has written already, or reads this version already.
    /// </exception>
    public void ReadVersion<TOld>(int version, ILoomSerializer<TOld> serializer, Func<TOld, TValue> upgrade)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        ArgumentNullException.ThrowIfNull(serializer);
        ArgumentNullException.ThrowIfNull(upgrade);
        Layout.ReadVersion(new(version, ReadWhole, serializer as IHasShape));

        // An old server may have got a new member after this process has checked the shape.
        TValue ReadWhole(ReadOnlyMemory<byte> bytes)
        {
            TOld old = serializer.Deserialize(bytes);
            return (serializer as IKeepsUnknown)?.FirstUnknown(bytes) is { } member
                ? throw new FormatException(
                    $"The upgrade would drop its property {KeyText.Show(member)}. Add that to the class of version {version}, or name it in [LoomRemoved]."
                )
                : upgrade(old);
        }
    }

    /// <summary>
    /// Writes an older version than that of <see cref="SetVersion"/>, so that old servers can read what this object
    /// writes. Remove this call when the last of them is gone. A record that has the new version already keeps it.
    /// </summary>
    /// <param name="version">The version of the old servers.</param>
    /// <param name="serializer">The serializer of the old servers.</param>
    /// <param name="downgrade">
    /// Gives the old form of a value. The upgrade function must make the same value of it again. Otherwise the write
    /// throws <see cref="NotSupportedException"/>, and nothing is applied.
    /// </param>
    /// <exception cref="InvalidOperationException">
    /// This object has no higher version, has written already, or has had this call.
    /// </exception>
    public void KeepWritingVersion<TOld>(int version, ILoomSerializer<TOld> serializer, Func<TValue, TOld> downgrade)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        ArgumentNullException.ThrowIfNull(serializer);
        ArgumentNullException.ThrowIfNull(downgrade);
        Layout.KeepWritingVersion(version, serializer, downgrade);
    }

    /// <summary>
    /// Says that this version of the application has given up an index. Call it in the constructor of a map that
    /// you register with <c>AddMap</c>. Loom drops the index once no server has used it for a minute.
    /// </summary>
    /// <remarks>
    /// Without this call, the store keeps an index that you no longer add, because another service may need it. A
    /// unique one also goes on refusing duplicates.
    /// </remarks>
    /// <param name="name">The name that the index had.</param>
    protected void RemoveIndex(string name) => Layout.Indexes.Remove(name);
}
