using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Typed;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace Loom.Store;

// Reads through the transaction. They are asynchronous so that a store need not be a replica.
public static partial class LoomStoreExtensions
{
    /// <summary>
    /// Reads a value now; the default of the type if the key is absent. The commit holds only if the key is
    /// unchanged. Errors are those of <see cref="TransactionBuilder.GetAsync"/>, and UnreadableRecord.
    /// </summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<T?> GetAsync<T>(this TransactionBuilder builder, string key) =>
        Get(builder, key, PlainValues.Of<T>());

    /// <inheritdoc cref="GetAsync{T}(TransactionBuilder, string)"/>
    public static ValueTask<T?> GetAsync<T>(this TransactionBuilder builder, string key, JsonTypeInfo<T> type) =>
        Get(builder, key, PlainValues.Of(type));

    /// <summary>
    /// Reads a record of a map now; the default of the type if the key is absent. The commit holds only if the record
    /// is unchanged. Errors are those of <see cref="TransactionBuilder.GetAsync"/>, and UnreadableRecord.
    /// </summary>
    public static ValueTask<TValue?> GetAsync<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        this TransactionBuilder builder,
        LoomMap<TKey, TValue> map,
        TKey key
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        Reader reader = Reader.Of(builder, "GetAsync");
        string id = map.Layout.IdOf(key);
        KeyValue? pair = reader.Get(map.Layout.KeyOf(id));
        return new(map.Layout.ReadNewest(reader, id, ref pair));
    }

    /// <summary>
    /// The same query of a map or an index, through the transaction. The commit holds only if no record that it has
    /// read has changed, entered or left. Errors are those of <see cref="TransactionBuilder.GetAsync"/>.
    /// </summary>
    public static LoomQuery<TKey, TValue> Query<TKey, TValue>(
        this TransactionBuilder builder,
        LoomQuery<TKey, TValue> query
    )
    {
        ArgumentNullException.ThrowIfNull(query);
        return query.Through(Reader.Of(builder, "A query"));
    }

    private static ValueTask<T?> Get<T>(TransactionBuilder builder, string key, ILoomSerializer<T> serializer) =>
        new(
            Reader.Of(builder, "GetAsync").Get(KeyText.Bytes(key)) is { } pair
                ? serializer.Read(key, pair.Value)
                : default
        );
}
