using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

/// <summary>
/// Typed records in the order of their keys, with indexes, like a table. A map is also the query of all its records.
/// Derive a class that adds the indexes in its
/// constructor, and register it with <see cref="LoomBuilder.AddMap{TMap}"/>. Making a map costs no call to the cluster,
/// and it needs no disposing. Safe from any thread.
/// </summary>
/// <remarks>
/// Writes are as durable and visible as those of <see cref="ILoomStore"/>, and have its errors. Each changes the record
/// and its index entries in one revision. Each call fails with ShapeMismatch if the classes of this process do not
/// fit the stored records, as after the rename of a property. A write fails with
/// OutdatedMap if a stored index cannot read the value. So does a read or write of a record of a higher
/// version.
/// </remarks>
/// <typeparam name="TKey">
/// A string, an integer, an enum, bool, Guid, Ulid, DateOnly, DateTime, DateTimeOffset, an id of your own type that
/// holds one of them (<see cref="LoomKeyTypes"/>), or a flat tuple of up to seven of them. Times come back as UTC, and
/// a local DateTime is refused.
/// </typeparam>
/// <typeparam name="TValue">What the serializer can write and read. A value is never null.</typeparam>
public partial class LoomMap<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TKey,
    TValue
> : LoomQuery<TKey, TValue>, ILoomMap
    where TKey : notnull
{
    private const int KeysInRequest = 1000;

    private readonly Writer writer;
    private readonly MapWriter<TKey, TValue> writes;

    /// <summary>Creates a map whose values are JSON (<see cref="ILoomStore.JsonOptions"/>).</summary>
    /// <inheritdoc cref="LoomMap{TKey, TValue}(ILoomStore, string, ILoomSerializer{TValue}, LoomMapOptions)"/>
    public LoomMap(ILoomStore store, string name, LoomMapOptions? options = null)
        : this(store!, name, StoreJson.Of<TValue>(store?.JsonOptions), options) { }

    /// <summary>
    /// Creates a map with a serializer of your choice, such as <see cref="LoomSerializer.MessagePack{T}"/>.
    /// </summary>
    /// <exception cref="ArgumentException">A part of the name between slashes is empty, r or i, or begins with a
    /// dot.</exception>
    /// <exception cref="NotSupportedException"><typeparamref name="TKey"/> cannot be a key. Or
    /// <typeparamref name="TValue"/> has a navigation, a concurrency token, or a private field that may be a cache.</exception>
    public LoomMap(ILoomStore store, string name, ILoomSerializer<TValue> serializer, LoomMapOptions? options = null)
        : this(Writer.Of(store), Describe(name, serializer, options ?? new LoomMapOptions())) { }

    private LoomMap(Writer writer, MapLayout<TKey, TValue> layout)
        : base(new QueryModel(new(writer, layout), layout.Parameters.Value))
    {
        Layout = layout;
        this.writer = writer;
        writes = new MapWriter<TKey, TValue>(layout, writer);
    }

    /// <inheritdoc/>
    public string Name => Layout.Name;

    internal MapLayout<TKey, TValue> Layout { get; }

    internal ILoomStore Store => writer.Store;

    internal FencedStore? Fence => writer.Fence;

    MapIndexes ILoomMap.Indexes => Layout.Indexes;

    ILoomStore ILoomMap.Store => Store;

    /// <summary>
    /// Returns the query of all records, to which code can add one condition after another. It is this map as a query, as
    /// <c>AsQueryable</c> is in EF Core.
    /// </summary>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// var query = names.All();
    /// query = query.Where(name => name.StartsWith("A"));
    /// </code>
    /// </example>
    public LoomQuery<TKey, TValue> All() => this;

    /// <summary>
    /// Returns the same map with the same indexes, but with fenced writes. Once the lock is lost, they throw
    /// <see cref="FenceLostException"/> and change nothing.
    /// </summary>
    /// <remarks>
    /// A transaction that writes such a map must have the same fence, so call <c>CommitAsync</c> on the fence.
    /// </remarks>
    /// <param name="fence">For example <see cref="LockHandle.Fenced"/>.</param>
    public LoomMap<TKey, TValue> WithFence(FencedStore fence) => new(Writer.Of(fence), Layout);

    /// <summary>
    /// Reads a value from the replica in this process, without a network call. The value may be stale.
    /// </summary>
    /// <returns>The value, or the default of the type if the map has no such key.</returns>
    /// <remarks>
    /// A client has no replica, so there it throws <see cref="InvalidOperationException"/>. Use <c>GetAsync</c>.
    /// </remarks>
    /// <exception cref="LoomException">UnreadableRecord: the value is not of this type.</exception>
    public TValue? Get(TKey key)
    {
        string id = Layout.IdOf(key);
        Reader reader = Model.Source.Reader.Pinned();
        return reader.ValueOf(Layout, id, GetNow(reader, id));
    }

    /// <summary>Reads a value with its revision from the replica in this process. The value may be stale.</summary>
    /// <returns>The record, or null if the map has no such key.</returns>
    /// <inheritdoc cref="Get"/>
    public LoomRecord<TKey, TValue>? GetRecord(TKey key)
    {
        string id = Layout.IdOf(key);
        Reader reader = Model.Source.Reader.Pinned();
        return RecordOf(reader, key, id, GetNow(reader, id));
    }

    /// <summary>
    /// Reads a value. The read is linearizable, so it sees every write that any process had acknowledged.
    /// </summary>
    /// <returns>The value, or the default of the type if the map has no such key.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the value is not of this type.</exception>
    public ValueTask<TValue?> GetAsync(TKey key, CancellationToken cancellationToken = default) =>
        GetAsync(key, ReadConsistency.Linearizable, cancellationToken);

    /// <summary>
    /// Returns whether the map has a record with this key. The read is linearizable, and fetches no value.
    /// </summary>
    public async ValueTask<bool> ContainsKeyAsync(TKey key, CancellationToken cancellationToken = default)
    {
        bool exists = await PlainRecords
            .ExistsAsync(Store, Layout.KeyOf(Layout.IdOf(key)), cancellationToken)
            .ConfigureAwait(false);
        await Model.Source.Reader.CheckShapeAsync(Layout.Shape, exists, cancellationToken).ConfigureAwait(false);
        return exists;
    }

    /// <summary>Reads a value with its revision, which can serve as an ETag. The read is linearizable.</summary>
    /// <returns>The record, or null if the map has no such key.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the value is not of this type.</exception>
    public async ValueTask<LoomRecord<TKey, TValue>?> GetRecordAsync(
        TKey key,
        CancellationToken cancellationToken = default
    )
    {
        string id = Layout.IdOf(key);
        Reader reader = Model.Source.Reader.Pinned();
        KeyValue? pair = await reader
            .GetAsync(Layout.KeyOf(id), ReadConsistency.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        await reader.CheckShapeAsync(Layout.Shape, pair is not null, cancellationToken).ConfigureAwait(false);
        return RecordOf(reader, key, id, pair);
    }

    /// <summary>Reads a value, as fresh as <paramref name="consistency"/> asks.</summary>
    /// <returns>The value, or the default of the type if the map has no such key.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the value is not of this type.</exception>
    public async ValueTask<TValue?> GetAsync(
        TKey key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    )
    {
        string id = Layout.IdOf(key);
        Reader reader = Model.Source.Reader.Pinned();
        KeyValue? pair = await reader.GetAsync(Layout.KeyOf(id), consistency, cancellationToken).ConfigureAwait(false);
        await reader.CheckShapeAsync(Layout.Shape, pair is not null, cancellationToken).ConfigureAwait(false);
        return reader.ValueOf(Layout, id, pair);
    }

    /// <summary>
    /// Reads several values at one revision. The read is linearizable. Through a client it is one request for 1,000
    /// keys.
    /// </summary>
    /// <returns>The values by their keys. A key that the map lacks is left out.</returns>
    /// <exception cref="LoomException">UnreadableRecord: a value is not of this type.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// IReadOnlyDictionary&lt;long, string&gt; found = await names.GetManyAsync([1, 2, 3]);
    /// </code>
    /// </example>
    public async ValueTask<IReadOnlyDictionary<TKey, TValue>> GetManyAsync(
        IEnumerable<TKey> keys,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(keys);
        Reader reader = Model.Source.Reader.Pinned();
        ReadConsistency consistency = ReadConsistency.Linearizable with { Scope = [Layout.Indexes.Keys.Records] };
        Revision at = default;
        Dictionary<TKey, TValue> found = [];

        // A transaction must learn that a key was asked for twice, to notice a transfer from an account to itself.
        List<TKey> wanted = [.. reader.Transaction is null ? keys.Distinct() : keys];
        foreach (TKey[] some in wanted.Chunk(KeysInRequest))
        {
            string[] ids = Array.ConvertAll(some, Layout.IdOf);
            RangeQuery[] queries = Array.ConvertAll(ids, id => new RangeQuery(KeyRange.Single(Layout.KeyOf(id)))
            {
                Revision = at,
            });
            RangeResult[] read = await reader
                .RangesAsync(queries, consistency, cancellationToken)
                .ConfigureAwait(false);
            await reader
                .CheckShapeAsync(Layout.Shape, Array.Exists(read, one => one.KeyValues.Count > 0), cancellationToken)
                .ConfigureAwait(false);
            if (at.Number == 0)
            {
                at = read[0].Revision;
            }

            consistency = ReadConsistency.AtLeast(at);
            for (int i = 0; i < some.Length; i++)
            {
                KeyValue? pair = read[i].KeyValues is [{ } only] ? only : null;
                TValue? value = reader.ValueOf(Layout, ids[i], pair);
                if (pair is not null)
                {
                    found[some[i]] = value!;
                }
            }
        }

        return found;
    }

    /// <summary>Streams the changes of all records from now on, one transaction at a time.</summary>
    [OverloadResolutionPriority(-1)]
    public IAsyncEnumerable<LoomChangeSet<TKey, TValue>> WatchAsync(CancellationToken cancellationToken) =>
        WatchAsync(from: default, cancellationToken);

    /// <summary>
    /// Streams the changes of all records in order, one transaction at a time, with the promises and errors of
    /// <see cref="ILoomStore.WatchAsync(WatchQuery, CancellationToken)"/>. A value of another type ends the watch with
    /// UnreadableRecord. If its record has been corrected or deleted since, the watch skips it and delivers that
    /// change.
    /// </summary>
    /// <param name="from">The first revision to deliver. By default the watch begins with the next change.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    public IAsyncEnumerable<LoomChangeSet<TKey, TValue>> WatchAsync(
        Revision from = default,
        CancellationToken cancellationToken = default
    ) =>
        new TypedWatch<TKey, TValue>(
            pair => Layout.ReadKey(Layout.IdOf(pair)),
            pair => Layout.ReadValue(Layout.IdOf(pair), pair)
        )
        {
            Shape = Layout.Shape,
        }.Open(Store, KeyText.Prefix(Layout.RecordPrefix), from, cancellationToken);

    private static MapLayout<TKey, TValue> Describe(
        string name,
        ILoomSerializer<TValue> serializer,
        LoomMapOptions options
    )
    {
        KeyFormat keys = new(typeof(TKey));
        return new MapLayout<TKey, TValue>(name, keys, keys.Read<TKey>, serializer, options);
    }

    private KeyValue? GetNow(Reader reader, string id)
    {
        KeyValue? pair = reader.GetNow(Layout.KeyOf(id));
        Layout.Shape.CheckRead(Store, pair is not null);
        return pair;
    }

    private LoomRecord<TKey, TValue>? RecordOf(Reader reader, TKey key, string id, KeyValue? pair) =>
        LoomRecord<TKey, TValue>.Of(key, reader.ValueOf(Layout, id, pair), pair);
}
