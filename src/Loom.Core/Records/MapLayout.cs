using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Translates between the typed keys and values of a map and what the store keeps (<see cref="MapKeys"/>).
/// </summary>
/// <remarks>
/// <para>A record is one key of the store, <c>NAME/r/ID</c>. Its <em>id</em> is the map's key as text
/// (<see cref="KeyFormat"/>), and its value is what the serializer has written, with a version if the map has one
/// (<see cref="RecordFormat{TValue}"/>).</para>
/// <para>A write has two steps. <see cref="Prepare"/> serializes the value and runs the selectors, once and at the
/// call. <see cref="WriteOf"/> builds the operation from that, when the old record is known if it is needed. No write
/// replaces a record whose version is higher than that of the map.</para>
/// </remarks>
internal sealed class MapLayout<TKey, TValue>
{
    /// <summary>
    /// How many puts check that the selectors return the same values for a deserialized copy. A selector that uses
    /// something that is not stored shows that at once, so later puts need not pay for a copy.
    /// </summary>
    private const int PutsToCompare = 16;

    private readonly Lock gate = new();
    private readonly byte[] recordPrefixBytes;
    private readonly Func<string, TKey> readKey;
    private RecordFormat<TValue> format;
    private int comparedPuts;

    public MapLayout(
        string name,
        KeyFormat keys,
        Func<string, TKey> readKey,
        ILoomSerializer<TValue> serializer,
        LoomMapOptions options
    )
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(serializer);
        options.Check();

        // Otherwise the map 'a/r' would lie among the records of the map 'a'.
        if (name.Split('/').Any(part => part is "" or "r" or "i" or ['.', ..]))
        {
            throw new ArgumentException(
                $"'{name}' cannot be the name of a map. No part between slashes may be empty, 'r' or 'i', or begin with a dot. Use a name such as 'shop/orders'.",
                nameof(name)
            );
        }

        Name = name;
        Keys = keys;
        RecordPrefix = name + "/r/";
        Indexes = new MapIndexes(name, options.ContentionTimeout, id => ReadKey(id)!) { IdParts = keys.PartCount };
        VersionKey = Indexes.Keys.Version;
        recordPrefixBytes = Indexes.Keys.Record([]);
        format = new(serializer);
        this.readKey = readKey;
    }

    /// <summary>Gets the id and the value of a record, and returns its values in one index.</summary>
    private delegate IndexValues Selector(string id, TValue value);

    public string Name { get; }

    public string RecordPrefix { get; }

    public KeyFormat Keys { get; }

    public MapIndexes Indexes { get; }

    /// <summary>
    /// A marker key that exists once a record of the map may have a version above 1. From then on, each write must read
    /// the old record first.
    /// </summary>
    public byte[] VersionKey { get; }

    public int Version => format.Version;

    /// <summary>
    /// Whether a write has found that the map may have records with a version above 1 (<see cref="VersionKey"/>), so
    /// that the next writes read the old record first. This only saves failed attempts.
    /// </summary>
    public bool HasVersions { get; set; }

    /// <summary>Adds an index to the map, and returns it.</summary>
    /// <param name="definition">What the store will keep about the index.</param>
    /// <param name="select">Gets the id and the value of a record, and returns the indexed values, each once.</param>
    public IndexLayout AddIndex(IndexDefinition definition, Func<string, TValue, ReadOnlyMemory<byte>[]> select)
    {
        string indexId = definition.Id;
        Selector selector = (id, value) => new(indexId, select(id, value));
        IndexLayout index = new(definition, selector, OfStored);
        Indexes.Add(index);
        return index;

        IndexValues OfStored(KeyValue record)
        {
            string id = IdOf(record);
            _ = ReadKey(id);
            IndexValues values = Select(definition.Name, selector, id, ReadValue(id, record));
            RequireSmall(id, [values]);
            return values;
        }
    }

    public void SetVersion(int version, Func<int, ReadOnlyMemory<byte>, TValue> upgrade)
    {
        lock (gate)
        {
            if (Indexes.IsFixed || Version != 1)
            {
                throw new InvalidOperationException(
                    $"The version of the map '{Name}' cannot be set. Set it once, before the first write."
                );
            }

            format = format with { Version = version, Upgrade = upgrade };
        }
    }

    public void KeepWritingVersion<TOld>(int version, ILoomSerializer<TOld> serializer, Func<TValue, TOld> downgrade)
    {
        lock (gate)
        {
            if (Indexes.IsFixed || version >= Version || format.Older is not null)
            {
                throw new InvalidOperationException(
                    $"The map '{Name}' cannot keep writing version {version}. Call SetVersion with a higher version first. Then call KeepWritingVersion once, before the first write."
                );
            }

            format = format with { Older = new(version, value => serializer.Write(downgrade(value)), serializer.Keep) };
        }
    }

    /// <summary>
    /// Serializes a value and runs the selectors on it. That is all that a write needs, so the caller may change the
    /// object afterwards.
    /// </summary>
    public NewRecord Prepare(string id, TValue value, long basis = 0)
    {
        byte[] bytes = format.Serializer.WriteRecord(value);
        IReadOnlyList<IndexLayout> indexes = Indexes.All;
        if (indexes.Count == 0)
        {
            return new(bytes, [], basis);
        }

        IndexValues[] indexed = new IndexValues[indexes.Count];
        for (int i = 0; i < indexed.Length; i++)
        {
            indexed[i] = ((Selector)indexes[i].Selector)(id, value);
        }

        RequireSmall(id, indexed);
        if (comparedPuts < PutsToCompare)
        {
            RequireSameWhenRead(id, bytes, indexed);
            comparedPuts++;
        }

        return new(bytes, indexed, basis);
    }

    /// <summary>Returns the values in one index of a record that was read from the store.</summary>
    /// <exception cref="LoomException">UnreadableRecord: the selector has thrown.</exception>
    public IndexValues ValuesIn(IndexLayout index, string id, TValue value) =>
        Select(index.Name, (Selector)index.Selector, id, value);

    /// <summary>Builds the operation that puts or deletes a record.</summary>
    /// <param name="id">The id of the record.</param>
    /// <param name="next">Its new value, or null to delete it.</param>
    /// <param name="lease">Its new lease. With null, an update keeps the lease that the record has.</param>
    /// <param name="old">The stored record, if the writer has read it.</param>
    /// <exception cref="LoomException">OutdatedMap: the stored record has a higher version.</exception>
    public Operation WriteOf(string id, NewRecord? next, LeaseId? lease, KeyValue? old = null)
    {
        _ = Indexes.All;
        if (old is not null && RecordVersion.Split(old.Value).Version is var stored && stored > Version)
        {
            throw TypedErrors.NewerRecord(RecordPrefix + id, stored, Version);
        }

        return next is null
            ? new DeleteOperation(KeyRange.Single(KeyOf(id)))
            : new PutOperation(KeyOf(id), format.Write(RecordPrefix + id, next, old))
            {
                Lease = lease ?? LeaseId.None,
                KeepLease = lease is null && Updates.KeepsLease(next.Basis, old),
                IndexedValues = Indexes.Carry(next.Indexed),
            };
    }

    public string IdOf(TKey key) => Keys.Write(key);

    public string IdOf(KeyValue record) => KeyText.Of(Indexes.Keys.IdOf(record.Key));

    /// <summary>Returns the store's key for the record with this id.</summary>
    public byte[] KeyOf(string id)
    {
        byte[] key = new byte[recordPrefixBytes.Length + KeyText.Strict.GetByteCount(id)];
        recordPrefixBytes.CopyTo(key, 0);
        KeyText.Strict.GetBytes(id, key.AsSpan(recordPrefixBytes.Length));
        return key;
    }

    /// <summary>
    /// Decodes the map's key from an id. It throws UnreadableRecord if the id is no key of this type.
    /// </summary>
    public TKey ReadKey(string id)
    {
        try
        {
            return readKey(id);
        }
        catch (Exception exception) when (exception is FormatException or OverflowException)
        {
            throw TypedErrors.Unreadable(RecordPrefix + id, typeof(TKey), exception);
        }
    }

    public TValue ReadValue(string id, KeyValue record) => format.Read(new(RecordPrefix, id), record.Value);

    private IndexValues Select(string index, Selector select, string id, TValue value)
    {
        try
        {
            return select(id, value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw IndexErrors.SelectorThrew(index, RecordPrefix + id, exception);
        }
    }

    /// <summary>
    /// Throws if the selectors return other values for a deserialized copy of a record than for the original. A put
    /// runs them on the caller's object and a rebuild on a copy, and the two differ if a selector uses the clock, or a
    /// member that is not stored. A query that meets such an entry fails too, but much later.
    /// </summary>
    private void RequireSameWhenRead(string id, byte[] bytes, IndexValues[] indexed)
    {
        TValue copy = format.Serializer.Read(RecordPrefix + id, bytes);
        for (int i = 0; i < indexed.Length; i++)
        {
            IndexLayout index = Indexes.All[i];
            if (!IndexBatch.AreSame(indexed[i], ValuesIn(index, id, copy)))
            {
                throw Values.ValueErrors.Refuse(
                    $"The index '{index.Name}' of the map '{Name}' gives another value for a record once that is read back",
                    "Let its selector use only members that are stored: none with [JsonIgnore] or [NotMapped], and no clock."
                );
            }
        }
    }

    private void RequireSmall(string id, ReadOnlySpan<IndexValues> values)
    {
        if (IndexList.BytesOf(values) is > IndexList.MaxBytes and var bytes)
        {
            throw IndexErrors.TooLarge(RecordPrefix + id, bytes);
        }
    }
}
