using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Rejects a record whose own id differs from its key, because <c>PutAsync(record.Id, record)</c> would then duplicate it.</summary>
/// <remarks>
/// The id is the property that EF Core would take as the key. It is compared with the key, or with the last part of a tuple, if the
/// two have the same type. A map from addresses to users with a numeric id has no such check.
/// </remarks>
internal static class RecordIdCheck<TKey, TValue>
{
    private static readonly Type KeyType = KeyFormat.IsTuple(typeof(TKey))
        ? typeof(TKey).GenericTypeArguments[^1]
        : typeof(TKey);
    private static readonly StateField? Id = TypeFacts.IsOfRuntime(typeof(TValue))
        ? null
        : EntityRules.KeyOf(typeof(TValue));

    // It is null if the id has another type than the key.
    private static readonly KeyPartFormat? Format =
        Id is not null && CanBeKey(TypeOf(Id)) ? new(TypeOf(Id), isIndexed: false) : null;

    // EF Core generates no id for an enum or a time, so their zero is a real key.
    private static readonly bool CanBeUnset =
        Id is not null
        && !TypeOf(Id).IsEnum
        && (
            Format is null
                ? KeyType == typeof(string)
                : Format.Form is KeyForms.Integer or KeyForms.Guid or KeyForms.String
        );

    private static readonly object? Zero = Id is null ? null : TypeFacts.ZeroOf(TypeOf(Id));

    /// <param name="map">The name of the map.</param>
    /// <param name="id">The record's key, as it is stored.</param>
    /// <param name="value">The record.</param>
    /// <exception cref="ArgumentException">The record's id is not its key.</exception>
    public static void Require(string map, string id, TValue value)
    {
        if (Id is null || Format is null)
        {
            return;
        }

        object? own = Id.Field.GetValue(value);
        if (own is null || !LastPartOf(id).SequenceEqual(Format.Write(own)))
        {
            throw new ArgumentException(
                $"{TypeFacts.NameOf(typeof(TValue))}.{Id.Name} differs from the key of the record {KeyText.Show($"{map}/r/{id}")}. A map generates no ids, so a later put under that property would make a second record. Nothing was applied. Set {Id.Name} to the key first, for example from NextIdAsync. If the key of this map means something else, create the map with new LoomMapOptions {{ KeyIsId = false }}.",
                nameof(value)
            );
        }
    }

    /// <summary>
    /// Rejects a put that reads nothing, if its record has an id for which EF Core would generate one. An insert and a load need
    /// no such check, because they fail at the second record with that key.
    /// </summary>
    /// <exception cref="ArgumentException">The id is 0, null or empty.</exception>
    public static void RequireSet(string map, string id, TValue value)
    {
        if (CanBeUnset && (Format is not null || EndsWithUnset(id)) && IsUnset(Id!.Field.GetValue(value)))
        {
            throw new ArgumentException(
                $"{TypeFacts.NameOf(typeof(TValue))}.{Id.Name} is not set. A map generates no ids, so each such put into the map '{map}' would replace the last. Nothing was applied. Set {Id.Name} first, for example from NextIdAsync. If 0 or an empty id is a real key here, call InsertAsync or UpdateAsync, or create the map with new LoomMapOptions {{ KeyIsId = false }}.",
                nameof(value)
            );
        }
    }

    private static Type TypeOf(StateField field) =>
        Nullable.GetUnderlyingType(field.Field.FieldType) ?? field.Field.FieldType;

    private static ReadOnlySpan<char> LastPartOf(string id) => id.AsSpan(id.LastIndexOf(KeyFormat.Separator) + 1);

    private static bool IsUnset(object? own) => own is null or "" || own.Equals(Zero);

    /// <summary>Recognizes a text key that was made from an id that is not set, such as <c>0</c> or <c>order-0</c>.</summary>
    private static bool EndsWithUnset(string id) => LastPartOf(id).TrimEnd('0') is [] or [.., '-' or '_' or ':' or '/'];

    /// <summary>An <c>int</c> can be the id under a key that is a <c>long</c>, or that wraps one.</summary>
    private static bool CanBeKey(Type id) =>
        id == KeyType
        || (
            !id.IsEnum
            && !KeyType.IsEnum
            && KeyPart.FormOf(id, isIndexed: false) == new KeyPartFormat(KeyType, isIndexed: false).Form
        );
}
