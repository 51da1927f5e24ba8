using System.ComponentModel.DataAnnotations;
using System.ComponentModel.DataAnnotations.Schema;
using System.Text.Json.Serialization;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Finds what a class means to EF Core, and would not mean to a map: navigations and concurrency tokens.</summary>
/// <remarks>
/// It applies EF Core's conventions to the class alone, so the result does not depend on which other maps a process has, or
/// on the order in which it creates them.
/// </remarks>
/// <param name="format">The format in which a map stores the class.</param>
internal sealed class EntityRules(ValueFormat format)
{
    /// <summary>The search ends here, because a <c>Node&lt;T&gt;</c> may hold a <c>Node&lt;List&lt;T&gt;&gt;</c>.</summary>
    private const int MaxTypes = 1000;

    private const string Provider = "use the provider for EF Core (docs/embed/ef-core.md)";

    /// <summary>Returns the field that EF Core would take as the key of a class, or null if there is no single one.</summary>
    public static StateField? KeyOf(Type type)
    {
        StateField[] fields = Array.FindAll(StateField.Of(type), field => !field.IsIgnored);
        return Array.FindAll(fields, field => field.Find<KeyAttribute>() is not null) switch
        {
            [] => Named(fields, "Id") ?? Named(fields, TypeFacts.NameOf(type) + "Id"),
            [StateField only] => only,
            _ => null,
        };
    }

    /// <summary>Returns one sentence with its advice for each member that a map cannot store faithfully.</summary>
    public IEnumerable<string> Objections()
    {
        HashSet<Type> seen = [];
        Queue<Type> open = new(ClassesIn(format.Declared));
        while (seen.Count < MaxTypes && open.TryDequeue(out Type? owner))
        {
            foreach (StateField field in seen.Add(owner) ? StoredFieldsOf(owner) : [])
            {
                if (TokenOf(field) is { } attribute)
                {
                    yield return DescribeToken(owner, field, attribute);
                }

                Type[] held = IsEmbedded(field)
                    ? []
                    : [.. ClassesIn(field.Field.FieldType).Where(one => !IsEmbedded(one))];
                if (Array.Find(held, target => IsNavigation(owner, field, target)) is { } entity)
                {
                    yield return DescribeNavigation(owner, field, entity);
                }
                else
                {
                    Array.ForEach(held, open.Enqueue);
                }
            }
        }
    }

    private static StateField? Named(StateField[] fields, string name) =>
        Array.Find(fields, field => field.BareName.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static string? TokenOf(StateField field) =>
        field.Find<TimestampAttribute>() is not null ? "[Timestamp]"
        : field.Find<ConcurrencyCheckAttribute>() is not null ? "[ConcurrencyCheck]"
        : null;

    private static bool IsEmbedded(StateField field) =>
        field.Find<LoomEmbeddedAttribute>() is not null || field.Find<JsonConverterAttribute>() is not null;

    private static bool IsEmbedded(Type type) =>
        type.IsDefined(typeof(LoomEmbeddedAttribute), inherit: true)
        || type.IsDefined(typeof(ComplexTypeAttribute), inherit: true)
        || type.CustomAttributes.Any(one =>
            one.AttributeType.FullName == "Microsoft.EntityFrameworkCore.OwnedAttribute"
        );

    private static string NameOf(Type owner, StateField field) => $"{TypeFacts.NameOf(owner)}.{field.Name}";

    private static string DescribeToken(Type owner, StateField field, string attribute) =>
        $"{NameOf(owner, field)} has {attribute}, which a map neither checks nor updates. To keep that, {Provider}. Otherwise remove the attribute. Then change a record with UpdateAsync, or with PutIfUnchangedAsync and the revision from GetRecordAsync if the edit spans requests.";

    private static string DescribeNavigation(Type owner, StateField field, Type target)
    {
        string attribute = field.IsShownByProperty ? "[property: LoomEmbedded]" : "[LoomEmbedded]";
        string name = field.IsShownByProperty ? field.Name : field.Field.Name;
        return $"{NameOf(owner, field)} is a navigation to {TypeFacts.NameOf(target)}. A map would store a copy inside each record, which no other write updates. To keep navigations, {Provider}. Otherwise keep only the id. If it is a part of the record or a deliberate copy, put {attribute} on {TypeFacts.NameOf(owner)}.{name}.";
    }

    private StateField[] StoredFieldsOf(Type type) =>
        Array.FindAll(StateField.Of(type), field => !format.Ignores(field) && field.IsStored);

    /// <summary>Returns the application's types that a value of a type can be or have as its elements.</summary>
    private IEnumerable<Type> ClassesIn(Type type, int depth = 0)
    {
        const int MaxNesting = 8;
        if (TypeFacts.IsScalar(type) || depth > MaxNesting)
        {
            return [];
        }

        IEnumerable<Type>? parts =
            FormerTypes.ElementOf(type) is { } element ? [element]
            : TypeFacts.IsOfRuntime(type) ? type.GenericTypeArguments
            : null;
        return parts is not null ? parts.SelectMany(part => ClassesIn(part, depth + 1))
            : format.HasConverter(type) ? []
            : format.DerivedTypesOf(type).Prepend(type);
    }

    private bool IsNavigation(Type owner, StateField field, Type target)
    {
        if (target.IsValueType)
        {
            return false;
        }

        if (
            target.IsAssignableTo(format.Declared)
            || field.Find<ForeignKeyAttribute>() is not null
            || field.Find<InversePropertyAttribute>() is not null
        )
        {
            return true;
        }

        // A class with one field is an id, or a like value, of which no copy can become stale.
        StateField[] ofTarget = StoredFieldsOf(target);
        StateField[] ofOwner = StoredFieldsOf(owner);
        return ofTarget.Length > 1
            && (
                KeyOf(target) is not null
                || Array.Exists(ofTarget, one => one.Find<KeyAttribute>() is not null)
                || Named(ofTarget, TypeFacts.NameOf(owner) + "Id") is not null
                || Named(ofOwner, field.BareName + "Id") is not null
                || Array.Exists(ofTarget, key => Named(ofOwner, field.BareName + key.BareName) is not null)
            );
    }
}
