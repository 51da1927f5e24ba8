using Loom.Store.Records;

namespace Loom;

// The indexes and the version of a map.
public sealed partial class LoomMap<TKey, TValue>
{
    /// <summary>
    /// Declares a secondary index, by which you can find and order records. Add all of them before the first write of this object, and 16 at most. If the map has records
    /// already, call <see cref="LoomIndex{TBy, TKey, TValue}.RebuildAsync"/> once, before the first query.
    /// </summary>
    /// <param name="name">The name of the index in the store, without a slash. A changed index needs a new name.</param>
    /// <param name="select">The indexed value. It must depend on the record alone. Null leaves the record out.</param>
    /// <param name="unique">Refuse a write that gives two records the same value (UniqueViolation).</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException"><typeparamref name="TBy"/> cannot be indexed.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; emails = store.Map&lt;long, string&gt;("emails");
    /// LoomIndex&lt;string, long, string&gt; byEmail = emails.AddIndex("email", email => email.ToLowerInvariant(), unique: true);
    /// LoomRecord&lt;long, string&gt;? ann = await byEmail.EqualTo("ann@example.com").FirstOrDefaultAsync();
    /// </code>
    /// </example>
    public LoomIndex<TBy, TKey, TValue> AddIndex<TBy>(string name, Func<TValue, TBy?> select, bool unique = false)
    {
        ArgumentNullException.ThrowIfNull(select);
        return AddListIndex<TBy>(name, value => [select(value)], unique);
    }

    /// <summary>
    /// Adds an index with several values for a record, such as its tags. A query gives a record once for each of its
    /// values in the range. A record may have 40 values in all its indexes together (TooManyOperations).
    /// </summary>
    /// <param name="name">The name of the index in the store, without a slash. A changed index needs a new name.</param>
    /// <param name="select">The values. They must depend on the record alone. Nulls and repetitions are left out.</param>
    /// <param name="unique">Refuse a write that gives two records a common value (UniqueViolation).</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException"><typeparamref name="TBy"/> cannot be indexed.</exception>
    public LoomIndex<TBy, TKey, TValue> AddListIndex<TBy>(
        string name,
        Func<TValue, IEnumerable<TBy?>?> select,
        bool unique = false
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        KeyFormat format = new(typeof(TBy), isIndexed: true);
        IndexLayout<TValue> index = Layout.AddIndex(name, unique, format.Forms, value =>
            (select(value) ?? []).Where(by => by is not null).Select(by => format.Write(by))
        );
        return new LoomIndex<TBy, TKey, TValue>(Source with { Index = index }, format, writer);
    }

    /// <summary>
    /// Deletes the definition and all entries of an index in one transaction. From then on, writers need not have it.
    /// Writers that still have it write entries for their records, so call this again when the last of them is gone.
    /// </summary>
    /// <param name="name">The name of the index. This object need not have it.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>Whether the store had the definition or an entry.</returns>
    public async Task<bool> DropIndexAsync(string name, CancellationToken cancellationToken = default)
    {
        string entries = Layout.PrefixOfIndex(name);
        bool wasThere = false;
        await writes
            .DefineAsync(
                async (seen, reader) =>
                {
                    wasThere =
                        seen.Value.Find(name) is not null || await reader.HasAnyAsync(entries).ConfigureAwait(false);
                    return wasThere
                        ? [.. seen.Save(seen.Value.Without(name)), new DeleteOperation(KeyText.Prefix(entries))]
                        : [];
                },
                cancellationToken
            )
            .ConfigureAwait(false);
        return wasThere;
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
}
