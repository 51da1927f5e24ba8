using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>
/// Tells which values need not be read back, because that costs more than writing them. A value is plain if all its
/// parts are on a short list: scalars, arrays, lists, sets and dictionaries, and objects whose fields
/// <see cref="StateContract"/> copies without any code of the application. Whatever this class does not know is read
/// back. So a gap in the list costs time, and never data. It holds only for Loom's default options.
/// </summary>
[RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
internal sealed class PlainValues(JsonSerializerOptions options)
{
    private static readonly Func<object, bool> Always = static _ => true;
    private static readonly Func<object, bool> Never = static _ => false;

    private static readonly Type[] Sequences =
    [
        typeof(List<>),
        typeof(IList<>),
        typeof(IReadOnlyList<>),
        typeof(ICollection<>),
        typeof(IReadOnlyCollection<>),
        typeof(IEnumerable<>),
    ];

    private static readonly Type[] Dictionaries =
    [
        typeof(Dictionary<,>),
        typeof(IDictionary<,>),
        typeof(IReadOnlyDictionary<,>),
    ];

    private readonly Dictionary<Type, Func<object, bool>> rules = [];

    /// <summary>
    /// Returns a function that tells whether a value of this type is certain to survive JSON serialization, and so need
    /// not be read back. Call that function only with a value that was serialized, and so has no cycle.
    /// </summary>
    public static Func<object, bool> For(JsonTypeInfo type) => new PlainValues(type.Options).RuleOf(type.Type);

    /// <summary>Returns whether reading any JSON as this type only copies values into fields, at each depth.</summary>
    public static bool AreReadAsStored(JsonTypeInfo type)
    {
        PlainValues plain = new(type.Options);
        _ = plain.RuleOf(type.Type);
        return !plain.rules.ContainsValue(Never);
    }

    /// <summary>
    /// Returns whether keys of this type, in a dictionary or a set, are certain to survive JSON serialization. Two such
    /// keys are equal exactly if their JSON is.
    /// </summary>
    private static bool IsKey(Type type) =>
        type == typeof(string) || type == typeof(Guid) || type == typeof(int) || type == typeof(long);

    private static bool HasOnlyHarmlessAttributes(MemberInfo? member) =>
        member is null
        || member
            .GetCustomAttributes<JsonAttribute>(inherit: true)
            .All(one =>
                one
                    is JsonPropertyNameAttribute
                        or JsonPropertyOrderAttribute
                        or JsonIncludeAttribute
                        or JsonRequiredAttribute
            );

    private static bool All(IEnumerable values, Func<object, bool> rule)
    {
        if (rule == Always)
        {
            return true;
        }

        foreach (object? value in values)
        {
            if (value is not null && !rule(value))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether deserializing a type only makes an object and sets its fields, whatever their values are.
    /// </summary>
    private static bool OnlyCopiesFields(JsonTypeInfo info)
    {
        Type type = info.Type;
        StateField[] fields = StateField.Of(type);
        Constructors constructors = new(type);
        return StateContract.Covers(info)
            && constructors.Marked is null
            && TypeFacts.InstancesOf(type).Length == 0
            && info.PolymorphismOptions is null
            && HasOnlyHarmlessAttributes(type)
            && !type.IsDefined(typeof(InlineArrayAttribute))
            && !type.IsDefined(typeof(UnsafeValueTypeAttribute))
            && !type.GetInterfaces().Any(one => one.Namespace == typeof(IJsonOnDeserialized).Namespace)
            && info.Properties.All(member => HasOnlyHarmlessAttributes(member.AttributeProvider as MemberInfo))
            && Array.TrueForAll(fields, field =>
                field.IsIgnored ? !field.IsOnlyHidden : field.IsStored && HasOnlyHarmlessAttributes(field.Field)
            )
            && (constructors.HasParameterless || !Array.Exists(fields, field => field.IsIgnored))
            && !HasSetterWithoutField(info, fields)
            && CanCreate(info);
    }

    /// <summary>
    /// Returns whether a type has a settable property without a field. The value of such a property is read too, and
    /// its setter may run.
    /// </summary>
    private static bool HasSetterWithoutField(JsonTypeInfo info, StateField[] fields) =>
        info.Properties.Count(member => member.Set is not null) > fields.Count(field => !field.IsIgnored);

    private static bool CanCreate(JsonTypeInfo info)
    {
        try
        {
            return info.CreateObject?.Invoke() is not null;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return false;
        }
    }

    private Func<object, bool> RuleOf(Type declared)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (!rules.TryGetValue(type, out Func<object, bool>? rule))
        {
            // A type may hold itself. Its members then get this stand-in, which calls the rule once that is made.
            rules[type] = value => rule!(value);
            rule = MakeRule(type);
            rules[type] = rule;
        }

        return rule;
    }

    private Func<object, bool> MakeRule(Type type)
    {
        Type? definition = type.IsGenericType ? type.GetGenericTypeDefinition() : null;
        Type[] arguments = type.GenericTypeArguments;
        if (type == typeof(DateTime))
        {
            // The round-trip test rejects a local time.
            return static time => ((DateTime)time).Kind != DateTimeKind.Local;
        }

        if (TypeFacts.IsScalar(type) || type == typeof(byte[]))
        {
            bool isRenamed =
                type.IsEnum && type.GetFields().Any(name => name.IsDefined(typeof(JsonStringEnumMemberNameAttribute)));
            return !isRenamed && HasOnlyHarmlessAttributes(type) ? Always : Never;
        }

        if (type.IsSZArray || Sequences.Contains(definition))
        {
            Type element = type.GetElementType() ?? arguments[0];
            Type array = element.MakeArrayType();
            Type list = typeof(List<>).MakeGenericType(element);
            Func<object, bool> rule = RuleOf(element);
            return value => (value.GetType() == list || value.GetType() == array) && All((IEnumerable)value, rule);
        }

        if (Dictionaries.Contains(definition) && IsKey(arguments[0]))
        {
            Type dictionary = typeof(Dictionary<,>).MakeGenericType(arguments);
            Func<object, bool> rule = RuleOf(arguments[1]);
            return value =>
                value.GetType() == dictionary
                && Collections.ComparerOf(value) is null
                && All(((IDictionary)value).Values, rule);
        }

        if (definition == typeof(HashSet<>) && IsKey(arguments[0]))
        {
            return value => value.GetType() == type && Collections.ComparerOf(value) is null;
        }

        return MakeRuleOfObject(options.GetTypeInfo(type));
    }

    private Func<object, bool> MakeRuleOfObject(JsonTypeInfo info)
    {
        if (!OnlyCopiesFields(info))
        {
            return Never;
        }

        Type type = info.Type;
        (FieldInfo Field, Func<object, bool> Rule)[] varying =
        [
            .. StateField
                .Of(type)
                .Where(field => !field.IsIgnored)
                .Select(field => (field.Field, Rule: RuleOf(field.Field.FieldType)))
                .Where(member => member.Rule != Always),
        ];
        if (type.IsSealed && varying.Length == 0)
        {
            return Always;
        }

        return value =>
        {
            if (value.GetType() != type)
            {
                return false;
            }

            foreach ((FieldInfo field, Func<object, bool> rule) in varying)
            {
                if (field.GetValue(value) is { } part && !rule(part))
                {
                    return false;
                }
            }

            return true;
        };
    }
}
