using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Transactions;
using Loom.Store.Typed;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace Loom.Store;

// The same writes in a transaction.
public static partial class LoomStoreExtensions
{
    /// <summary>Puts a value, with a lease or without (0).</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static TransactionBuilder Put<T>(this TransactionBuilder builder, string key, T value, long lease = 0) =>
        Checked(builder).Put(KeyText.Bytes(key), PlainValues.Of<T>().Write(value), lease);

    /// <summary>Puts a value, with a lease or without (0), in a trimmed or native program.</summary>
    public static TransactionBuilder Put<T>(
        this TransactionBuilder builder,
        string key,
        T value,
        JsonTypeInfo<T> type,
        long lease = 0
    ) => Checked(builder).Put(KeyText.Bytes(key), PlainValues.Of(type).Write(value), lease);

    /// <summary>Deletes a key.</summary>
    public static TransactionBuilder Delete(this TransactionBuilder builder, string key) =>
        Checked(builder).Delete(KeyRange.Single(key));

    /// <summary>Changes a value as <c>UpdateAsync</c> does. The function runs during this call.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static TransactionBuilder Update<T>(this TransactionBuilder builder, string key, Func<T?, T?> update) =>
        Update(builder, key, update, PlainValues.Of<T>());

    /// <summary>Changes a value as <c>UpdateAsync</c> does, in a trimmed or native program.</summary>
    public static TransactionBuilder Update<T>(
        this TransactionBuilder builder,
        string key,
        Func<T?, T?> update,
        JsonTypeInfo<T> type
    ) => Update(builder, key, update, PlainValues.Of(type));

    /// <summary>Puts a record of a map with its index entries, with a lease or without (0).</summary>
    /// <exception cref="LoomException">UniqueViolation. OutdatedMap. RequestTooLarge: the value needs chunks.</exception>
    public static TransactionBuilder Put<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        this TransactionBuilder builder,
        LoomMap<TKey, TValue> map,
        TKey key,
        TValue value,
        long lease = 0
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        byte[] bytes = map.Layout.Write(value);
        return IsBlind(builder, map.Layout)
            ? AddBlind(builder, map.Layout, key, bytes, lease)
            : AddSeen(builder, map.Layout, key, "A put on a map with indexes or a version", seen =>
                seen.Put(value, bytes, lease)
            );
    }

    /// <summary>Deletes a record of a map with its index entries and chunks.</summary>
    public static TransactionBuilder Delete<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        this TransactionBuilder builder,
        LoomMap<TKey, TValue> map,
        TKey key
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        return IsBlind(builder, map.Layout)
            ? AddBlind(builder, map.Layout, key, null, 0)
            : AddSeen(builder, map.Layout, key, "A delete on a map with indexes or a version", seen => seen.Delete());
    }

    /// <summary>
    /// Changes a record of a map as <see cref="LoomMap{TKey, TValue}.UpdateAsync"/> does. The function runs during this
    /// call.
    /// </summary>
    /// <exception cref="LoomException">UniqueViolation. OutdatedMap. RequestTooLarge: the value needs chunks.</exception>
    public static TransactionBuilder Update<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        this TransactionBuilder builder,
        LoomMap<TKey, TValue> map,
        TKey key,
        Func<TValue?, TValue?> update
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        ArgumentNullException.ThrowIfNull(update);
        return AddSeen(builder, map.Layout, key, "An update", seen => seen.Update(update, out _));
    }

    /// <summary>
    /// Puts a record of a map with its index entries, and adds the condition that the record has the expected revision
    /// (0: it is missing). It works in every transaction, before <see cref="TransactionBuilder.Otherwise"/>.
    /// </summary>
    /// <remarks>
    /// Check <see cref="TransactionResult.Succeeded"/>. Outside of <c>CommitAsync</c> it is also false if this replica
    /// is behind, another record has just taken a unique value, or the map's definition has just changed. Read again and repeat.
    /// </remarks>
    /// <exception cref="LoomException">UniqueViolation. OutdatedMap. RequestTooLarge: the value needs chunks.</exception>
    public static TransactionBuilder PutIfUnchanged<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        this TransactionBuilder builder,
        LoomMap<TKey, TValue> map,
        TKey key,
        TValue value,
        Revision expected
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        string id = map.Layout.IdOf(key);
        Checked(builder).When(Conditions.ModRevision(map.Layout.KeyOf(id)) == expected);
        if (builder.Reads is not null || map.Layout.IsPlain)
        {
            return builder.Put(map, key, value);
        }

        SeenRecord<TKey, TValue> seen = new(map.Layout, new Reader(map.Store), id);
        Transaction write = Whole(map.Layout, id, seen.Put(value, map.Layout.Write(value), 0));

        // An earlier write of this transaction has stored the same definition, and the store takes one write of a key.
        if (builder.Build().Compares.Any(condition => condition.Range == KeyRange.Single(map.Layout.DefinitionKey)))
        {
            write = write with { Success = [.. write.Success.Where(one => !map.Layout.Defines(one))] };
        }

        foreach (Compare condition in write.Compares)
        {
            builder.When(condition);
        }

        return builder.Nested(write with { Compares = [] });
    }

    private static TransactionBuilder Update<T>(
        TransactionBuilder builder,
        string key,
        Func<T?, T?> update,
        ILoomSerializer<T> serializer
    )
    {
        ArgumentNullException.ThrowIfNull(update);
        Reader reader = Reader.Of(builder, "An update");
        return builder.Add(PlainRecords.PlanUpdate(reader, key, update, serializer).Write.Success[0]);
    }

    /// <summary>A transaction that can read protects this decision. In any other, a guard does.</summary>
    private static bool IsBlind<TKey, TValue>(TransactionBuilder builder, MapLayout<TKey, TValue> map) =>
        map.IsPlain && (Checked(builder).Reads is not { } reads || reads.Get(reads.Store, map.CheckedKey) is null);

    private static TransactionBuilder AddBlind<TKey, TValue>(
        TransactionBuilder builder,
        MapLayout<TKey, TValue> map,
        TKey key,
        byte[]? value,
        long lease
    )
    {
        Transaction write = Whole(map, map.IdOf(key), RecordPlan.Blind(map.CheckedKey, value, lease));
        return builder.Nested(builder.Reads is null ? MapGuard.Around(write) : write with { Compares = [] });
    }

    private static TransactionBuilder AddSeen<TKey, TValue>(
        TransactionBuilder builder,
        MapLayout<TKey, TValue> map,
        TKey key,
        string what,
        Func<SeenRecord<TKey, TValue>, RecordPlan> decide
    )
    {
        Reader reader = Reader.Of(builder, what);
        string id = map.IdOf(key);

        // The plan's conditions are left out: the transaction protects the reads that they rest on.
        return builder.Nested(Whole(map, id, decide(new(map, reader, id))) with { Compares = [] });
    }

    private static Transaction Whole<TKey, TValue>(MapLayout<TKey, TValue> map, string id, RecordPlan plan) =>
        plan.Value is { } value && map.NeedsChunks(value)
            ? throw TypedErrors.TooLarge(
                map.RecordPrefix + id,
                value.Length,
                map.ChunkBytes,
                "Write it with LoomMap.PutAsync, which splits it into chunks."
            )
            : plan.Whole(map.KeyOf(id), map.ChunksOf(id));
}
