using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.Serialization;
using System.Text.Json;
using MessagePack;

namespace Loom.Core.Records;

/// <summary>Says which members of a class MessagePack stores, under which keys, and which of them it reads back.</summary>
/// <remarks>
/// MessagePack does not publish that, so this class repeats its rules, and <c>MessagePackShapeTests</c> compares them with what
/// it writes. The attribute of the class decides which attributes of its members count: <c>[Key]</c> only under
/// <c>[MessagePackObject]</c>, and <c>[DataMember]</c> only under <c>[DataContract]</c>.
/// </remarks>
[RequiresUnreferencedCode(LoomSerializer.Reflects)]
internal static class MessagePackMembers
{
    /// <summary>Returns the public properties and fields that MessagePack writes.</summary>
    public static MemberInfo[] Of(Type type)
    {
        MemberInfo[] all = [.. type.GetProperties().Where(IsGetter), .. type.GetFields().Where(one => !one.IsStatic)];
        return Array.FindAll(all, member =>
            !IsIgnored(member) && (!IsDataContract(type) || member.IsDefined(typeof(DataMemberAttribute)))
        );
    }

    public static HashSet<object> KeysOf(Type type) => [.. Of(type).Select(member => KeyOf(member, type))];

    /// <summary>Returns the name or the number under which a member is stored.</summary>
    public static object KeyOf(MemberInfo member, Type owner)
    {
        if (IsDataContract(owner) && member.GetCustomAttribute<DataMemberAttribute>() is { } data)
        {
            return data.Order >= 0 ? (object)data.Order : data.Name ?? member.Name;
        }

        if (AttributeOf(owner) is not null && member.GetCustomAttribute<KeyAttribute>() is { } key)
        {
            return key.StringKey ?? (object)key.IntKey!;
        }

        return NamingOf(owner)?.ConvertName(member.Name) ?? member.Name;
    }

    /// <summary>Returns whether a read gives a member its stored value, by a setter or through a constructor.</summary>
    public static bool IsReadBack(MemberInfo member, Type owner)
    {
        bool allowsPrivate = AllowsPrivate(owner);
        if (
            member is FieldInfo { IsInitOnly: false }
            || (member as PropertyInfo)?.GetSetMethod(nonPublic: allowsPrivate) is not null
        )
        {
            return true;
        }

        return ConstructorOf(owner)?.GetParameters().Any(one => Takes(one, member, owner)) == true;
    }

    /// <summary>Returns whether MessagePack also uses the private members and constructors of a class.</summary>
    public static bool AllowsPrivate(Type type) => AttributeOf(type)?.AllowPrivate == true;

    public static bool IsIgnored(MemberInfo member) =>
        member.IsDefined(typeof(IgnoreMemberAttribute))
        || member.IsDefined(typeof(IgnoreDataMemberAttribute))
        || member.IsDefined(typeof(NonSerializedAttribute));

    /// <summary>Returns the marked constructor, or else the longest one that has a member for each of its parameters.</summary>
    private static ConstructorInfo? ConstructorOf(Type type)
    {
        MemberInfo[] members = Of(type);
        ConstructorInfo[] all = type.GetConstructors(
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic
        );
        return Array.Find(all, one => one.IsDefined(typeof(SerializationConstructorAttribute)))
            ?? all.Where(one => one.IsPublic || AllowsPrivate(type))
                .Where(one =>
                    one.GetParameters().All(parameter => members.Any(member => Takes(parameter, member, type)))
                )
                .MaxBy(one => one.GetParameters().Length);
    }

    private static bool Takes(ParameterInfo parameter, MemberInfo member, Type owner)
    {
        object key = KeyOf(member, owner);
        return member.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)
            || string.Equals(key as string, parameter.Name, StringComparison.OrdinalIgnoreCase)
            || key.Equals(parameter.Position);
    }

    private static bool IsGetter(PropertyInfo property) =>
        property.GetMethod is { IsPublic: true, IsStatic: false } && property.GetIndexParameters().Length == 0;

    private static MessagePackObjectAttribute? AttributeOf(Type type) =>
        type.GetCustomAttribute<MessagePackObjectAttribute>();

    private static bool IsDataContract(Type type) =>
        AttributeOf(type) is null && type.IsDefined(typeof(DataContractAttribute));

    // MessagePack converts names by the same rules as System.Text.Json.
    private static JsonNamingPolicy? NamingOf(Type type) =>
        AttributeOf(type)?.KeyNamingPolicy switch
        {
            KeyNamingPolicy.CamelCase => JsonNamingPolicy.CamelCase,
            KeyNamingPolicy.PascalCase => JsonNamingPolicy.PascalCase,
            KeyNamingPolicy.SnakeCaseLower => JsonNamingPolicy.SnakeCaseLower,
            KeyNamingPolicy.SnakeCaseUpper => JsonNamingPolicy.SnakeCaseUpper,
            KeyNamingPolicy.KebabCaseLower => JsonNamingPolicy.KebabCaseLower,
            KeyNamingPolicy.KebabCaseUpper => JsonNamingPolicy.KebabCaseUpper,
            _ => null,
        };
}
