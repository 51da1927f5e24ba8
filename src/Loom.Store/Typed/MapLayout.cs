using System.Diagnostics.CodeAnalysis;

namespace Loom.Store.Typed;

/// <summary>
/// Where a map keeps what, and how it reads it. An <em>id</em> is a key of the map as text (<see cref="KeyFormat"/>).
/// <c>NAME/r/id</c> is a record, <c>NAME/i/INDEX/…</c> an entry of an index, and <c>NAME/c/id…</c> a chunk.
/// No other map has a key directly under <c>NAME/</c>, so the definition lies there.
/// </summary>
internal sealed class MapLayout<TKey, TValue>
{
    /// <summary>With the chunks of a value, the operations on so many indexes fit into one transaction.</summary>
    private const int MaxIndexes = 16;

    private readonly Lock gate = new();
    private readonly List<IndexLayout<TValue>> indexes = [];
    private readonly Func<string, TKey> readKey;
    private readonly ILoomSerializer<TValue> serializer;
    private Func<int, ReadOnlyMemory<byte>, TValue>? upgrade;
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
        if (name.Split('/').Any(part => part is "" or "r" or "i" or "c"))
        {
            throw new ArgumentException(
                $"'{name}' cannot be the name of a map. No part between slashes may be empty, 'r', 'i' or 'c'. Use a name such as 'shop/orders'.",
                nameof(name)
            );
        }

        (Name, Keys, this.serializer, RecordPrefix) = (name, keys, serializer, name + "/r/");
        (DefinitionKey, CheckedKey) = (KeyText.Bytes(name + "/.definition"), KeyText.Bytes(name + "/.checked"));
        (ChunkBytes, Timeout) = (options.ChunkBytes, options.Timeout);
        this.readKey = readKey;
    }

    public string Name { get; }

    public string RecordPrefix { get; }

    public KeyFormat Keys { get; }

    public byte[] DefinitionKey { get; }

    /// <summary>This key exists while the definition has an index or a version, so that no write may be blind.</summary>
    public byte[] CheckedKey { get; }

    public int Version { get; private set; } = 1;

    /// <summary>This process has no reason to read before it writes. From now on it cannot get one.</summary>
    public bool IsPlain => IndexesForWrite().Count == 0 && Version == 1;

    /// <summary>A blind write has failed, so the next ones read first. It only saves attempts.</summary>
    public bool WasChecked { get; set; }

    public int ChunkBytes { get; }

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

            (Version, this.upgrade) = (version, upgrade);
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

    public byte[] Write(TValue value) => RecordVersion.Add(Version, serializer.Write(value));

    /// <summary>Whether an operation is one of those that store the definition.</summary>
    public bool Defines(Operation operation) =>
        operation is PutOperation put
            ? put.Key.Span.SequenceEqual(DefinitionKey) || put.Key.Span.SequenceEqual(CheckedKey)
            : operation is DeleteOperation delete && delete.Range == KeyRange.Single(CheckedKey);

    public string IdOf(TKey key) => Keys.Write(key);

    public string IdOf(KeyValue record) => KeyText.Of(record.Key)[RecordPrefix.Length..];

    public byte[] KeyOf(string id) => KeyText.Bytes(RecordPrefix + id);

    public Chunks ChunksOf(string id) => new($"{Name}/c/{id}{KeyFormat.Separator}");

    /// <summary>A small value that looks like a head goes into a chunk, so no value is ever taken for a head.</summary>
    public bool NeedsChunks(byte[] value) => value.Length > ChunkBytes || Chunks.IsHead(value);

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

    /// <summary>The value of a record that stood at a revision.</summary>
    public TValue ReadValue(Reader reader, string id, KeyValue record, long revision) =>
        TryReadValue(reader, id, record, revision, out TValue? value)
            ? value
            : throw TypedErrors.ChunksMissing(RecordPrefix + id);

    /// <summary>The value of a record that was the newest a moment ago. The record may be replaced by a newer one.</summary>
    /// <returns>The default of the type, if <paramref name="record"/> is null afterwards.</returns>
    public TValue? ReadNewest(Reader reader, string id, ref KeyValue? record)
    {
        if (record is null)
        {
            return default;
        }

        if (TryReadValue(reader, id, record, 0, out TValue? value))
        {
            return value;
        }

        // A write took the chunks away after the head was read. Read both at one revision.
        RangeResult now = reader.Range(new RangeQuery(KeyRange.Single(record.Key)));
        record = now.Pairs is [{ } newest] ? newest : null;
        return record is null ? default : ReadValue(reader, id, record, now.Revision.Number);
    }

    private bool TryReadValue(
        Reader reader,
        string id,
        KeyValue record,
        long revision,
        [MaybeNullWhen(false)] out TValue value
    )
    {
        ReadOnlyMemory<byte> bytes = record.Value;
        if (Chunks.IsHead(bytes))
        {
            if (ChunksOf(id).Read(reader, bytes, revision) is not { } whole)
            {
                value = default;
                return false;
            }

            bytes = whole;
        }

        (int version, bytes) = RecordVersion.Split(bytes);
        value =
            version == Version ? serializer.Read(RecordPrefix + id, bytes)
            : version < Version ? Upgrade(RecordPrefix + id, version, bytes)
            : throw TypedErrors.NewerRecord(RecordPrefix + id, version, Version);
        return true;
    }

    private TValue Upgrade(string key, int version, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return upgrade!(version, bytes) ?? throw new FormatException("The upgrade function returned null.");
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw TypedErrors.Unreadable(key, typeof(TValue), exception);
        }
    }
}
