namespace Loom.Store.Records;

/// <summary>
/// Where a map keeps what, and how it reads it. An <em>id</em> is a key of the map as text (<see cref="KeyFormat"/>).
/// <c>NAME/r/id</c> is a record, and <c>NAME/i/INDEX/…</c> an entry of an index.
/// No other map has a key directly under <c>NAME/</c>, so the definition lies there.
/// </summary>
internal sealed class MapLayout<TKey, TValue>
{
    /// <summary>The operations on so many indexes fit into one transaction.</summary>
    private const int MaxIndexes = 16;

    private readonly Lock gate = new();
    private readonly List<IndexLayout<TValue>> indexes = [];
    private readonly Func<string, TKey> readKey;
    private RecordFormat<TValue> format;
    private volatile bool isWritten;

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
        if (name.Split('/').Any(part => part is "" or "r" or "i"))
        {
            throw new ArgumentException(
                $"'{name}' cannot be the name of a map. No part between slashes may be empty, 'r' or 'i'. Use a name such as 'shop/orders'.",
                nameof(name)
            );
        }

        (Name, Keys, format, RecordPrefix) = (name, keys, new(serializer), name + "/r/");
        (DefinitionKey, CheckedKey) = (KeyText.Bytes(name + "/.definition"), KeyText.Bytes(name + "/.checked"));
        Timeout = options.ContentionTimeout;
        this.readKey = readKey;
    }

    public string Name { get; }

    public string RecordPrefix { get; }

    public KeyFormat Keys { get; }

    public byte[] DefinitionKey { get; }

    /// <summary>This key exists while the definition has an index or a version, so that no write may be blind.</summary>
    public byte[] CheckedKey { get; }

    public int Version => format.Version;

    /// <summary>This process has no reason to read before it writes. From now on it cannot get one.</summary>
    public bool IsPlain => IndexesForWrite().Count == 0 && Version == 1;

    /// <summary>A blind write has failed, so the next ones read first. It only saves attempts.</summary>
    public bool WasChecked { get; set; }

    public TimeSpan Timeout { get; }

    /// <summary>The indexes that a write must keep. From now on none can be added.</summary>
    public IReadOnlyList<IndexLayout<TValue>> IndexesForWrite()
    {
        if (!isWritten)
        {
            lock (gate)
            {
                isWritten = true;
            }
        }

        return indexes;
    }

    public IndexLayout<TValue> AddIndex(
        string name,
        bool isUnique,
        string type,
        Func<TValue, IEnumerable<string>> select
    )
    {
        string prefix = PrefixOfIndex(name);
        lock (gate)
        {
            if (indexes.Exists(index => index.Name == name))
            {
                throw new ArgumentException($"The map '{Name}' has an index '{name}'. Use a new name.", nameof(name));
            }

            if (isWritten || indexes.Count == MaxIndexes)
            {
                throw new InvalidOperationException(
                    $"The index '{name}' cannot be added to the map '{Name}'. Add all indexes before the first write, and {MaxIndexes} at most."
                );
            }

            indexes.Add(new IndexLayout<TValue>(name, prefix, isUnique, isUnique ? "unique " + type : type, select));
            return indexes[^1];
        }
    }

    public void SetVersion(int version, Func<int, ReadOnlyMemory<byte>, TValue> upgrade)
    {
        lock (gate)
        {
            if (isWritten || Version != 1)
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
            if (isWritten || version >= Version || format.Older is not null)
            {
                throw new InvalidOperationException(
                    $"The map '{Name}' cannot keep writing version {version}. Call SetVersion with a higher version first. Then call KeepWritingVersion once, before the first write."
                );
            }

            format = format with { Older = new(version, value => serializer.Write(downgrade(value)), serializer.Keep) };
        }
    }

    public string PrefixOfIndex(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return name.Contains('/', StringComparison.Ordinal)
            ? throw new ArgumentException(
                $"'{name}' cannot be the name of an index of the map '{Name}'. Use a name without a slash.",
                nameof(name)
            )
            : $"{Name}/i/{name}/";
    }

    /// <summary>Takes all that a write needs from a value, so that the caller may change the object afterwards.</summary>
    public NewRecord Prepare(string id, TValue value, long basis = 0) =>
        new(
            format.Serializer.WriteRecord(value),
            [.. IndexesForWrite().Select(index => index.EntriesOf(id, value))],
            basis
        );

    /// <summary>The write of the record alone. Null deletes it. A blind write has not read the old record.</summary>
    public Operation WriteOf(string id, NewRecord? next, LeaseId lease, KeyValue? old = null) =>
        next is null
            ? new DeleteOperation(KeyRange.Single(KeyOf(id)))
            : new PutOperation(KeyOf(id), format.Write(RecordPrefix + id, next, old)) { Lease = lease };

    public string IdOf(TKey key) => Keys.Write(key);

    public string IdOf(KeyValue record) => KeyText.Of(record.Key)[RecordPrefix.Length..];

    public byte[] KeyOf(string id) => KeyText.Bytes(RecordPrefix + id);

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

    public TValue ReadValue(string id, KeyValue record) => format.Read(RecordPrefix + id, record.Value);
}
