using System.Runtime.CompilerServices;
using Loom.Store.Model;
using Loom.Store.Records;

namespace Loom;

// The indexes and the version of a map.
public partial class LoomMap<TKey, TValue>
{
    /// <summary>
    /// Declares a secondary index, by which you can find and order records. Add all of them before the first write of
    /// this object, and 16 at most. A map that is registered with <c>AddMap</c> builds a new or changed index by
    /// itself. For any other map that has records already, call <see cref="LoomIndex{TBy, TKey, TValue}.RebuildAsync"/>
    /// once.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">The indexed value. It must depend on the record alone. Null leaves the record out.</param>
    /// <param name="unique">
    /// Whether to refuse a write that gives two records the same value (<see cref="UniqueViolationException"/>). As in
    /// SQL, a tuple with a null in it collides with nothing.
    /// </param>
    /// <param name="source">Leave it out. The compiler passes the selector's text, by which Loom notices a change of
    /// it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException"><typeparamref name="TBy"/> cannot be indexed.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; emails = store.Map&lt;long, string&gt;("emails");
    /// LoomIndex&lt;string, long, string&gt; byEmail = emails.AddIndex("email", email => email.ToLowerInvariant(), unique: true);
    /// LoomRecord&lt;long, string&gt;? ann = await byEmail.EqualTo("ann@example.com").FirstOrDefaultAsync();
    /// </code>
    /// </example>
    public LoomIndex<TBy, TKey, TValue> AddIndex<TBy>(
        string name,
        Func<TValue, TBy?> select,
        bool unique = false,
        [CallerArgumentExpression(nameof(select))] string? source = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add<TBy>(name, (format, _, value) => OneValue(format, select(value)), unique, source);
    }

    /// <summary>
    /// Declares an index whose selector also gets the record's key, for example to find records by its second part.
    /// </summary>
    /// <inheritdoc cref="AddIndex{TBy}(string, Func{TValue, TBy}, bool, string)" path="/param|/exception"/>
    public LoomIndex<TBy, TKey, TValue> AddIndex<TBy>(
        string name,
        Func<TKey, TValue, TBy?> select,
        bool unique = false,
        [CallerArgumentExpression(nameof(select))] string? source = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add<TBy>(
            name,
            (format, id, value) => OneValue(format, select(Layout.ReadKey(id), value)),
            unique,
            source
        );
    }

    /// <summary>
    /// Declares an index with several values for a record, such as its tags. A query gives a record once for each of
    /// its values in the range. The values of one record may have 60,000 bytes in all its indexes together.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">The values. They must depend on the record alone. Nulls and repetitions are left
    /// out.</param>
    /// <param name="unique">Whether to refuse a write that gives two records a common value
    /// (<see cref="UniqueViolationException"/>).</param>
    /// <param name="source">Leave it out. The compiler passes the selector's text, by which Loom notices a change of
    /// it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException"><typeparamref name="TBy"/> cannot be indexed.</exception>
    public LoomIndex<TBy, TKey, TValue> AddListIndex<TBy>(
        string name,
        Func<TValue, IEnumerable<TBy?>?> select,
        bool unique = false,
        [CallerArgumentExpression(nameof(select))] string? source = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add<TBy>(name, (format, _, value) => DistinctValues(format, select(value) ?? []), unique, source);
    }

    /// <summary>
    /// Deletes an index with all its entries now. From then on, writers need not have it. A running host that still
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
    /// read or write. A map cannot read, replace or delete a record of a higher version (OutdatedMap). So
    /// while servers of the old version run, call <see cref="KeepWritingVersion"/> too.
    /// </summary>
    /// <param name="version">2 or more.</param>
    /// <param name="upgrade">
    /// Gets the version and the serializer's bytes of an older record, and returns its value. It runs at each read, and
    /// the record stays as it is. It must depend on its arguments alone, and keep the values of existing indexes. The
    /// bytes are valid only during the call. Its exception becomes UnreadableRecord.
    /// </param>
    /// <exception cref="InvalidOperationException">This object has written already, or has a version.</exception>
    public void SetVersion(int version, Func<int, ReadOnlyMemory<byte>, TValue> upgrade)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 2);
        ArgumentNullException.ThrowIfNull(upgrade);
        Layout.SetVersion(version, upgrade);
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
    /// Says that this version of the application has given up a unique index. Call it in the constructor of a map that
    /// you register with <c>AddMap</c>. Loom drops the index when the last server that declares it has stopped.
    /// </summary>
    /// <remarks>
    /// Without this call, a version that lacks a unique index cannot write the map, because it may have forgotten the
    /// index by mistake. An index that is not unique needs no call: just stop adding it.
    /// </remarks>
    /// <param name="name">The name that the index had.</param>
    protected void RemoveIndex(string name) => Layout.Indexes.Remove(name);

    private static ReadOnlyMemory<byte>[] OneValue<TBy>(KeyFormat format, TBy? by) =>
        by is null ? [] : [KeyText.Bytes(format.Write(by))];

    private static ReadOnlyMemory<byte>[] DistinctValues<TBy>(KeyFormat format, IEnumerable<TBy?> values) =>
        [.. values.Where(by => by is not null).Select(by => format.Write(by)).Distinct().Select(KeyText.Bytes)];

    private LoomIndex<TBy, TKey, TValue> Add<TBy>(
        string name,
        Func<KeyFormat, string, TValue, ReadOnlyMemory<byte>[]> select,
        bool unique,
        string? source
    )
    {
        MapIndexes.CheckName(name);
        KeyFormat format = new(typeof(TBy), isIndexed: true);
        IndexLayout index = Layout.AddIndex(
            new IndexDefinition(name, format.Forms, unique, IndexLayout.Normalize(source)),
            (id, value) => select(format, id, value)
        );
        return new LoomIndex<TBy, TKey, TValue>(Source with { Index = index }, format);
    }
}
