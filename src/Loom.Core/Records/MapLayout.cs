using Loom.Core.Model;
using Loom.Core.Shapes;

namespace Loom.Core.Records;

/// <summary>
/// Translates between the typed keys and values of a map and what the store keeps (<see cref="MapKeys"/>).
/// </summary>
/// <remarks>
/// <para>A record is one key of the store, <c>NAME/r/ID</c>. Its <em>id</em> is the map's key as text
/// (<see cref="KeyFormat"/>), and its value is what the serializer has written, with a version if the map has one
/// (<see cref="RecordFormat{TValue}"/>).</para>
/// <para>A write has two steps. <see cref="Prepare"/> serializes the value and checks its indexed values, once and at the
/// call. <see cref="WriteOf"/> builds the operation from that, when the old record is known if it is needed. No write
/// replaces a record whose version is higher than that of the map.</para>
/// </remarks>
internal sealed partial class MapLayout<TKey, TValue> : ITypedMap
{
    private readonly Lock gate = new();
    private readonly byte[] recordPrefixBytes;
    private readonly Func<string, TKey> readKey;
    private readonly bool keyIsId;
    private RecordFormat<TValue> format;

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
        if (!MapKeys.IsName(KeyText.Bytes(name)))
        {
            throw new ArgumentException(
                $"'{name}' cannot be the name of a map. No part between slashes may be empty, 'r', 'i' or '~fill', or begin with a dot. Use a name such as 'shop/orders'.",
                nameof(name)
            );
        }

        MapClassRules<TValue>.Require(name, serializer);
        Name = name;
        Keys = keys;
        RecordPrefix = name + "/r/";
        Indexes = new MapIndexes(name, options.ContentionTimeout, id => ReadKey(id)!)
        {
            Shape = new(name, DescribeClasses, options.ChecksShape),
            ReadsAsStored = ReadsAsStored,
        };
        VersionKey = Indexes.Keys.Version;
        recordPrefixBytes = Indexes.Keys.Record([]);
        format = new(options.ChecksShape && serializer is JsonValues<TValue> json ? json.WithShape : serializer);
        this.readKey = readKey;
        keyIsId = options.KeyIsId;
        Parameters = new(typeof(TKey), typeof(TValue), PlainContractOf(format.Serializer));
    }

    public string Name { get; }

    public string RecordPrefix { get; }

    public KeyFormat Keys { get; }

    public MapIndexes Indexes { get; }

    public ShapeGuard Shape => Indexes.Shape;

    /// <summary>The key that says whether a write must read the old record first (<see cref="Records.VersionKey"/>).</summary>
    public byte[] VersionKey { get; }

    public int Version => format.Version;

    /// <summary>Whether older processes cannot learn from the stored shape what this map's records have.</summary>
    public bool HasUnlistedRecords => Version > 1 || !Shape.IsEnabled;

    public ILoomSerializer<TValue> Serializer => format.Serializer;

    public void SetVersion(int version)
    {
        lock (gate)
        {
            if (Indexes.IsFixed || Version != 1)
            {
                throw new InvalidOperationException(
                    $"The version of the map '{Name}' cannot be set. Set it once, before the first write."
                );
            }

            format = format with { Version = version };
            Indexes.Version = version;
            Shape.Reset();
        }
    }

    public void ReadVersion(RecordFormat<TValue>.Upgrade upgrade)
    {
        lock (gate)
        {
            if (Indexes.IsFixed || upgrade.Version >= Version || format.UpgradeOf(upgrade.Version) is not null)
            {
                throw new InvalidOperationException(
                    $"The map '{Name}' cannot read version {upgrade.Version}. Call SetVersion with a higher version first. Then call ReadVersion once for each older version, before the first write."
                );
            }

            format = format with { Upgrades = [.. format.Upgrades, upgrade] };
            Shape.Reset();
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

            format = format with
            {
                Older = new(
                    version,
                    value => serializer.Write(downgrade(value)),
                    serializer.Keep,
                    serializer as IHasShape
                ),
            };
            Shape.Reset();
        }
    }

    /// <summary>
    /// Serializes a value and checks its indexed values. That is all that a write needs, so the caller may change the
    /// object afterwards.
    /// </summary>
    public NewRecord Prepare(string id, TValue value, long basis = 0)
    {
        byte[] bytes = format.Serializer.WriteRecord(value);
        if (keyIsId)
        {
            RecordIdCheck<TKey, TValue>.Require(Name, id, value);
        }

        return new(bytes, IndexedValuesOf(id, bytes), basis);
    }

    /// <inheritdoc cref="RecordIdCheck{TKey, TValue}.RequireSet"/>
    public void RequireIdForBlindPut(string id, TValue value)
    {
        if (keyIsId)
        {
            RecordIdCheck<TKey, TValue>.RequireSet(Name, id, value);
        }
    }

    /// <summary>Builds the operation that puts or deletes a record.</summary>
    /// <param name="id">The id of the record.</param>
    /// <param name="next">Its new value, or null to delete it.</param>
    /// <param name="lease">Its new lease. With null, an update keeps the lease that the record has.</param>
    /// <param name="old">The stored record, if the writer has read it.</param>
    /// <param name="unknown">What the stored shape says about the members that the map's class lacks.</param>
    /// <exception cref="LoomException">OutdatedMap: the stored record has a higher version, or members that cannot be kept.</exception>
    public Operation WriteOf(
        string id,
        NewRecord? next,
        LeaseId? lease,
        KeyValue? old = null,
        UnknownMembers? unknown = null
    )
    {
        _ = Indexes.All;
        if (old is not null && RecordVersion.Split(old.Value).Version is var stored && stored > Version)
        {
            throw TypedErrors.NewerRecord(RecordPrefix + id, stored, Version);
        }

        if (next is null)
        {
            return new DeleteOperation(KeyRange.Single(KeyOf(id)));
        }

        byte[] value = format.Write(RecordPrefix + id, next, old, unknown ?? UnknownMembers.NotListed);
        RequireSameInOlderVersion(id, value, next.Indexed);
        return new PutOperation(KeyOf(id), value)
        {
            Lease = lease ?? LeaseId.None,
            KeepLease = lease is null && Updates.KeepsLease(next.Basis, old),
            RequiredIndexes = Indexes.Required,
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

    /// <summary>
    /// Returns a member of a readable record that <see cref="ReadValue"/> skips, or else null. What an upgrade function
    /// or a serializer of the application skips is not known.
    /// </summary>
    public string? FirstUnknown(KeyValue record)
    {
        (int version, ReadOnlyMemory<byte> bytes) = RecordVersion.Split(record.Value);
        return version == Version ? (format.Serializer as IKeepsUnknown)?.FirstUnknown(bytes) : null;
    }

    public TValue ReadValue(string id, KeyValue record) =>
        format.Read(new(RecordPrefix, id), record.Value, Shape.Defaults);

    private MapClasses DescribeClasses() =>
        new(
            typeof(TKey),
            Version,
            (format.Serializer as IHasShape)?.Shape,
            format.Older?.Version,
            format.Older?.Class?.Shape,
            format.Upgrades.Aggregate(default(ReadClass), static (rest, one) =>
                new(one.Version, one.Class?.Shape, rest)
            )
        )
        {
            IndexIds = string.Join('\n', Indexes.Added.Select(index => index.Id)),
            IndexedMembers = string.Join(
                '\n',
                Indexes
                    .Added.SelectMany(index => index.Definition.Selector.Terms())
                    .Select(term => term.Name)
                    .OfType<string>()
            ),
        };
}
