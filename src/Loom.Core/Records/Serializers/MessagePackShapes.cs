using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Loom.Core.Shapes;
using Loom.Core.Values;
using MessagePack;

namespace Loom.Core.Records;

/// <summary>Derives the shape of a class as MessagePack stores it: its public members, under their names or numbers.</summary>
[RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
internal sealed class MessagePackShapes : TypeTable<Type>
{
    public static ValueShape Of(Type type) => new MessagePackShapes().DescribeAll("MessagePack", type);

    protected override TypeShape Describe(Type type)
    {
        Type inner = Nullable.GetUnderlyingType(type) ?? type;
        RefuseForeignAttributes(inner);
        if (inner.IsDefined(typeof(MessagePackFormatterAttribute)))
        {
            return new([ShapeForms.Converted]);
        }

        if (inner.IsEnum)
        {
            return EnumShapes.Of(type, value => (value.ToString(), IsNumber: false));
        }

        if (inner != typeof(string) && inner != typeof(byte[]) && inner.IsAssignableTo(typeof(IEnumerable)))
        {
            Type element = Collections.TypesOf(inner, isDictionary: false).Element;
            return
                TypeFacts.Is(element, typeof(KeyValuePair<,>)) && element.GenericTypeArguments is [var key, var value]
                ? new([ShapeForms.Dictionary]) { Key = PositionOf(key), Element = PositionOf(value) }
                : new([Collections.IsUnorderedType(inner) ? ShapeForms.Set : ShapeForms.List])
                {
                    Element = PositionOf(element),
                };
        }

        if (!TypeFacts.IsOfRuntime(inner))
        {
            RefuseHiddenState(inner);
            return DescribeObject(inner);
        }

        bool isBytes = inner == typeof(Memory<byte>) || inner == typeof(ReadOnlyMemory<byte>);
        return inner.IsGenericType && !isBytes ? DescribeParts(inner) : new([ShapeForms.OfValue(type)]);
    }

    /// <summary>
    /// Refuses a class with state that the shape could not vouch for. The round trip of a value does not find that, because an
    /// update would first read the stored 100 as 0, and that 0 does come back.
    /// </summary>
    private static void RefuseHiddenState(Type type)
    {
        if (type.IsAbstract)
        {
            return;
        }

        MemberInfo[] stored = MessagePackMembers.Of(type);
        if (Array.Find(stored, IsSkipped) is { } skipped)
        {
            throw ValueErrors.Refuse(
                $"MessagePack would store {TypeFacts.NameOf(type)}.{skipped.Name} and not read it back",
                "Give it a public setter, or a parameter in the public constructor. Or use the default JSON, which stores private properties too. Only if it need not be stored, mark it with [IgnoreDataMember]."
            );
        }

        if (MessagePackMembers.AllowsPrivate(type) && Array.Find(StateField.Of(type), IsPrivate) is { } hidden)
        {
            throw ValueErrors.Refuse(
                $"{TypeFacts.NameOf(type)}.{hidden.Name} is private, so Loom cannot check its changes in MessagePack",
                "Make it a public property. Or use the default JSON, which stores private properties too."
            );
        }

        bool IsSkipped(MemberInfo member) =>
            IsState(member, type)
            && !StateField.IsMarkedIgnored(member)
            && !MessagePackMembers.IsReadBack(member, type);

        bool IsPrivate(StateField field) =>
            !field.IsIgnored
            && !MessagePackMembers.IsIgnored(field.Property ?? (MemberInfo)field.Field)
            && !Array.Exists(stored, one => one.Name == field.Name);
    }

    /// <summary>
    /// Describes a tuple, a <c>KeyValuePair</c> or another generic type of .NET by its type arguments, which may be classes of
    /// the application. Each name has the number of the parts, because MessagePack reads a tuple only with that very number.
    /// </summary>
    private TypeShape DescribeParts(Type type)
    {
        Type[] parts = type.GenericTypeArguments;
        return new([ShapeForms.Object])
        {
            Source = type,
            Members = [.. parts.Select((part, i) => Named($"Item{i + 1}Of{parts.Length}", "", part))],
        };
    }

    /// <summary>
    /// Refuses the attributes of the package MessagePack.Annotations, which are other types with the same names. The shape
    /// would not have their numbers, and so would not notice if a later version of the class swapped two of them.
    /// </summary>
    private static void RefuseForeignAttributes(Type type)
    {
        bool hasForeign = type.CustomAttributes.Any(one =>
            one.AttributeType.Namespace == nameof(MessagePack)
            && one.AttributeType.Assembly != typeof(KeyAttribute).Assembly
        );
        if (hasForeign)
        {
            throw ValueErrors.Refuse(
                $"{TypeFacts.NameOf(type)} has attributes of an earlier version of MessagePack, so Loom cannot check its changes",
                "Let its project reference MessagePack 4, in place of MessagePack.Annotations."
            );
        }
    }

    private TypeShape DescribeObject(Type type) =>
        type.IsAbstract
            ? new([ShapeForms.AbstractObject])
            {
                Source = type,
                Cases = [.. type.GetCustomAttributes<UnionTagAttribute>().Select(one => CaseOf(one, type))],
            }
            : new([ShapeForms.Object])
            {
                Source = type,
                Members =
                [
                    .. from member in MessagePackMembers.Of(type)
                    where IsState(member, type)
                    select Named(
                        MessagePackMembers.KeyOf(member, type),
                        member.Name,
                        (member as PropertyInfo)?.PropertyType ?? ((FieldInfo)member).FieldType
                    ),
                ],
            };

    // The tag of a generic union may name one of its type parameters in place of a type.
    private MemberShape CaseOf(UnionTagAttribute tag, Type union)
    {
        Type type = tag.CaseType
            ?? union.GenericTypeArguments[
                Array.FindIndex(union.GetGenericTypeDefinition().GetGenericArguments(), one =>
                    one.Name == tag.CaseTypeParameter
                )
            ];
        return Named(tag.Tag, type.Name, type);
    }

    private static bool IsState(MemberInfo member, Type owner) =>
        member is not PropertyInfo { CanWrite: false }
        || MessagePackMembers.IsReadBack(member, owner)
        || Array.Exists(StateField.Of(owner), field => field.Name == member.Name);

    private MemberShape Named(object key, string name, Type type) =>
        new(key.ToString()!) { Type = PositionOf(type), Meanings = key is int ? [name] : null };
}
