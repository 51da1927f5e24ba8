using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The indexed values of records. They always come from the stored JSON, and never from the application's objects.
internal sealed partial class MapLayout<TKey, TValue>
{
    /// <summary>Translates the lambdas of an index (<see cref="TermTranslator.TranslateIndex"/>), and adds it to the map.</summary>
    /// <exception cref="NotSupportedException">Its values cannot be computed from the stored records.</exception>
    public IndexLayout AddIndex(
        string name,
        Type[] types,
        bool isUnique,
        LambdaExpression? list,
        LambdaExpression[] parts,
        LambdaExpression? where
    )
    {
        if (Parameters.Contract is null)
        {
            throw IndexErrors.NotJson(Indexes, name);
        }

        string[] forms = [.. types.SelectMany(type => new KeyFormat(type, isIndexed: true).Forms.Split(", "))];
        TermTranslator translator = new(Parameters, isForIndex: true);
        IndexSelector selector;
        try
        {
            selector = translator.TranslateIndex(
                list is null ? null : Parameters.BodyOf(list),
                parts.Select(Parameters.BodyOf),
                where is null ? null : Parameters.BodyOf(where)
            );
        }
        catch (NotSupportedException reason)
        {
            throw IndexErrors.CannotCompute(Indexes, name, reason);
        }

        // An enum may be indexed by its stored name (EnumNames).
        string type = string.Join(
            ", ",
            forms.Zip(selector.Parts, (form, part) => part.Kind == TermKind.EnumName ? "name" : form)
        );
        IndexLayout index = new(new(name, type, isUnique, selector), translator.Checks, ValuesOfStored);
        Indexes.Add(index);
        Shape.Reset();
        return index;
    }

    /// <summary>Returns whether a stored value has an older version than the map, so that a read upgrades it.</summary>
    public bool IsOlder(ReadOnlyMemory<byte> stored) => Version > 1 && RecordVersion.Split(stored).Version < Version;

    /// <inheritdoc cref="MapIndexes.ReadsAsStored"/>
    private bool ReadsAsStored() =>
        Version == 1 && Shape.Defaults.IsEmpty && format.Serializer is JsonValues<TValue> { OnlyCopiesFields: true };

    /// <summary>Returns whether a stored value has exactly these values in an index.</summary>
    private static bool HasValues(IndexLayout index, string id, ReadOnlyMemory<byte> stored, IndexValues values)
    {
        ReadOnlyMemory<byte>[] own = index.Definition.ValuesOf(KeyText.Bytes(id), stored, out Exception? misfit);
        return misfit is null && values.SetEquals(own);
    }

    /// <summary>Evaluates the indexes on a record that this process has just serialized, where the store cannot do that alone.</summary>
    /// <remarks>The store computes all values, but only this process can compare them with its own code.</remarks>
    /// <returns>The values in each index, if <c>KeepWritingVersion</c> must keep them. Otherwise none.</returns>
    private IndexValues[] IndexedValuesOf(string id, byte[] bytes)
    {
        IReadOnlyList<IndexLayout> indexes = Indexes.All;
        IndexValues[] indexed = format.Older is null ? [] : new IndexValues[indexes.Count];
        for (int i = 0; i < indexes.Count; i++)
        {
            if (format.Older is not null)
            {
                indexed[i] = Evaluate(indexes[i], id, bytes);
            }
            else if (indexes[i].NeedsWriterCheck)
            {
                _ = Evaluate(indexes[i], id, bytes);
            }

            indexes[i].RequireNamedEnums(id, bytes);
        }

        return indexed;
    }

    private IndexValues Evaluate(IndexLayout index, string id, ReadOnlyMemory<byte> json)
    {
        try
        {
            return index.Evaluate(id, json);
        }
        catch (Exception reason) when (reason is not OutOfMemoryException)
        {
            // A check runs the application's converters and getters, which may throw anything in the middle of a read.
            ReadMembers.Clear();
            throw IndexErrors.CannotCompute(Indexes, index.Name, reason);
        }
    }

    /// <summary>
    /// Returns the values of a record that any writer has stored. An initializer or an upgrade function may give the
    /// application other values than the JSON has. A query for those would miss the record, so that is an error.
    /// </summary>
    private IndexValues ValuesOfStored(IndexLayout index, KeyValue record)
    {
        string id = IdOf(record);
        _ = ReadKey(id);
        TValue value = ReadValue(id, record);
        IndexValues read;
        try
        {
            read = Evaluate(index, id, TrySerialize(value) is { } json ? json : record.Value);
        }
        catch (Exception reason) when (reason is not OutOfMemoryException)
        {
            throw IndexErrors.CannotIndex(RecordPrefix + id, reason);
        }

        IndexErrors.ThrowIfTooLarge(RecordPrefix + id, read.Bytes);
        return HasValues(index, id, record.Value, read)
            ? read
            : throw IndexErrors.ReadsOtherValue(Indexes, index, RecordPrefix + id);
    }

    /// <summary>
    /// Returns the JSON of a value that was read, or null if it cannot be written, as when a computed property throws.
    /// That says nothing about an index, and must not take one out of service.
    /// </summary>
    private byte[]? TrySerialize(TValue value)
    {
        try
        {
            return ((JsonValues<TValue>)format.Serializer).SerializeUntested(value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Refuses a put whose indexed values change when <c>KeepWritingVersion</c> converts the record.</summary>
    private void RequireSameInOlderVersion(string id, byte[] stored, IndexValues[] indexed)
    {
        for (int i = 0; i < indexed.Length && IsOlder(stored); i++)
        {
            if (!HasValues(Indexes.All[i], id, stored, indexed[i]))
            {
                throw IndexErrors.DiffersInOlderVersion(Indexes, Indexes.All[i]);
            }
        }
    }
}
