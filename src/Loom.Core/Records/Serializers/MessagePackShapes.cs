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

        return TypeFacts.IsOfRuntime(inner) ? new([ShapeForms.OfValue(type)]) : DescribeObject(inner);
    }

    private TypeShape DescribeObject(Type type) =>
        type.IsAbstract
            ? new([ShapeForms.AbstractObject])
            {
                Source = type,
                Cases =
                [
                    .. type.GetCustomAttributes<UnionAttribute>()
                        .Select(one => Named(one.Key, one.SubType.Name, one.SubType)),
                ],
            }
            : new([ShapeForms.Object])
            {
                Source = type,
                Members =
                [
                    .. from member in MessagePackFormats.MembersOf(type)
                    where !MessagePackFormats.IsIgnored(member) && IsState(member, type)
                    select Named(
                        MessagePackFormats.KeyOf(member),
                        member.Name,
                        (member as PropertyInfo)?.PropertyType ?? ((FieldInfo)member).FieldType
                    ),
                ],
            };

    private static bool IsState(MemberInfo member, Type owner) =>
        member is not PropertyInfo { CanWrite: false }
        || Array.Exists(StateField.Of(owner), field => field.Name == member.Name);

    private MemberShape Named(object key, string name, Type type) =>
        new(key.ToString()!) { Type = PositionOf(type), Meanings = key is int ? [name] : null };
}
