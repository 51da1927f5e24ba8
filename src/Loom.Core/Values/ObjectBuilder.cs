using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Loom.Store.Values;

/// <summary>
/// Finishes an object from the members that were read for it. Usually it only sets the fields. If the JSON lacks a
/// field, because the record is older than the field or the field is never stored, it first gives that field its
/// default.
/// </summary>
[RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
internal sealed class ObjectBuilder(Type type, Constructors constructors, IReadOnlyList<StoredMember> members)
{
    /// <summary>
    /// The advice in the error message for a class whose default field values Loom cannot find out when it deserializes
    /// one.
    /// </summary>
    public const string Fix = "Give the class a parameterless constructor that sets its defaults. It may be private.";

    private readonly StateField[] fields = StateField.Of(type);
    private readonly bool hasSetters = members.Any(member => member is { State: null, Set: not null });

    /// <summary>
    /// Whether deserializing the type needs this builder, to run a constructor or a setter, or to give missing fields
    /// their defaults. If not, the serializer sets each field as it reads it.
    /// </summary>
    public bool IsNeeded =>
        constructors.Marked is not null
        || hasSetters
        || (
            constructors.HasParameterless
                ? Array.Exists(fields, one => constructors.ParameterOf(one) is { HasDefaultValue: true })
                : members.Count(member => member is { State: not null, IsRequired: true }) < fields.Length
        );

    private Initializers Initializers => field ??= new(constructors.Closest!);

    /// <summary>Sets the fields of an object whose JSON has just been read.</summary>
    /// <exception cref="JsonException">A field is missing, and only the body of a constructor knows its
    /// default.</exception>
    public void Finish(object target)
    {
        ReadOnlySpan<(object Member, object? Value)> read = ReadMembers.Of(target);
        if (constructors.Marked is null && HasAllFields(read))
        {
            foreach ((object member, object? value) in read)
            {
                if (member is StoredMember { State: not null, Set: { } set })
                {
                    set(target, value);
                }
            }

            ReadMembers.End(target);
            return;
        }

        Dictionary<StoredMember, object?> values = [];
        foreach ((object member, object? value) in read)
        {
            if (member is StoredMember stored)
            {
                values[stored] = value;
            }
        }

        ReadMembers.End(target);

        // Otherwise the serializer throws next, and names the required member.
        if (members.All(member => !member.IsRequired || values.ContainsKey(member)))
        {
            FinishWithDefaults(target, values);
        }
    }

    private static bool IsUnset(StateField field, object target) =>
        field.Field.GetValue(target) is not { } value
        || (
            value.GetType() == field.Field.FieldType
            && field.Field.FieldType.IsValueType
            && value.Equals(RuntimeHelpers.GetUninitializedObject(field.Field.FieldType))
        );

    private static void Set(object target, Dictionary<StoredMember, object?> values, Func<StoredMember, bool> chosen)
    {
        foreach ((StoredMember member, object? value) in values.Where(pair => chosen(pair.Key)))
        {
            member.Set?.Invoke(target, value);
        }
    }

    private bool HasAllFields(ReadOnlySpan<(object Member, object? Value)> read)
    {
        // Members come in about the order of their fields, so each search begins where the last one ended.
        int next = 0;
        foreach (StateField field in fields)
        {
            int tries = 0;
            while (tries < read.Length && (read[(next + tries) % read.Length].Member as StoredMember)?.State != field)
            {
                tries++;
            }

            if (tries == read.Length)
            {
                return false;
            }

            next += tries + 1;
        }

        return true;
    }

    /// <summary>
    /// Sets the fields of a deserialized object whose JSON lacks some of them, and gives those their defaults. The
    /// application's code runs before the stored fields are set for good, so that it cannot change them.
    /// </summary>
    private void FinishWithDefaults(object target, Dictionary<StoredMember, object?> values)
    {
        StateField[] missing = [.. fields.Except(values.Keys.Select(member => member.State).OfType<StateField>())];
        bool lacksBody = Initialize(target, values, missing);
        foreach (StateField field in missing.Where(one => IsUnset(one, target)))
        {
            if (
                constructors.ParameterOf(field) is { } parameter
                && Constructors.DefaultOf(parameter) is { } value
                && field.Field.FieldType.IsInstanceOfType(value)
            )
            {
                field.Field.SetValue(target, value);
            }
        }

        // A property without a field of its own may fill a missing one, as after a rename. Its setter sees the stored
        // scalars, and no stored collection, because it might add to that a second time.
        bool runsSetters = missing.Length > 0 && values.Keys.Any(member => member is { State: null, Set: not null });
        if (runsSetters)
        {
            Set(target, values, member => member.State is { } state && TypeFacts.IsScalar(state.Field.FieldType));
            Set(target, values, member => member.State is null);
        }

        Set(target, values, member => member.State is not null);
        if (lacksBody && !runsSetters && Array.Find(missing, one => NeedsBody(one, target)) is { } unknown)
        {
            throw new JsonException(
                $"{TypeFacts.NameOf(type)}.{unknown.Name} is not stored, and gets its value in the body of a constructor, which a read does not run. {Fix}"
            );
        }
    }

    /// <summary>
    /// Runs the field initializers or the constructor of a deserialized object, to give the <paramref name="missing"/>
    /// fields their defaults. Returns whether only the initializers ran, without the constructor's body.
    /// </summary>
    private bool Initialize(object target, Dictionary<StoredMember, object?> values, StateField[] missing)
    {
        if (constructors.HasParameterless || constructors.Closest is not { } constructor)
        {
            return false;
        }

        Set(target, values, member => member.State is not null);
        object?[] arguments =
        [
            .. constructor.GetParameters().Select(parameter => ArgumentOf(parameter, target, values)),
        ];
        if (constructors.Marked is null && !type.IsValueType && RuntimeFeature.IsDynamicCodeSupported)
        {
            Initializers.Run(target, arguments);
            return true;
        }

        // The constructor of a struct calls no other, so nothing tells its initializers from its body.
        if (
            constructors.Marked is not null
            || !type.IsValueType
            || members.Any(member => missing.Contains(member.State))
        )
        {
            constructor.Invoke(target, BindingFlags.DoNotWrapExceptions, null, arguments, null);
        }

        return false;
    }

    private static object? ArgumentOf(ParameterInfo parameter, object target, Dictionary<StoredMember, object?> values)
    {
        Type wanted = parameter.ParameterType.IsByRef
            ? parameter.ParameterType.GetElementType()!
            : parameter.ParameterType;
        foreach (
            (StoredMember member, object? value) in values.Where(pair => Constructors.Binds(parameter, pair.Key.Name))
        )
        {
            if (value is null || wanted.IsInstanceOfType(value))
            {
                return value;
            }

            // The field is a list and the parameter an array, for example. The property has the parameter's type.
            if (member.State?.Property is { CanRead: true } property && wanted.IsAssignableFrom(property.PropertyType))
            {
                return property.GetValue(target);
            }
        }

        return Constructors.DefaultOf(parameter);
    }

    /// <summary>
    /// Returns whether a field of a deserialized object is unset because only the field initializers ran, and not the
    /// constructor's body. A field with a constructor parameter may rightly be unset, unless the body must replace its
    /// null, as in <c>tags ?? []</c>.
    /// </summary>
    private bool NeedsBody(StateField field, object target) =>
        !field.IsHashCode
        && IsUnset(field, target)
        && Initializers.IsAssignedInBody(field)
        && (
            constructors.ParameterOf(field) is not { } parameter
            || (
                parameter is { HasDefaultValue: true, DefaultValue: null }
                && !field.Field.FieldType.IsValueType
                && new NullabilityInfoContext().Create(field.Field).ReadState == NullabilityState.NotNull
            )
        );
}
