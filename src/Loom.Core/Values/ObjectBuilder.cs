using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Loom.Core.Values;

/// <summary>
/// Finishes an object whose read runs code of the application: a <c>[JsonConstructor]</c>, or the setter of a property
/// without a field. That code runs before the stored fields are set for good, so that it cannot change them.
/// </summary>
[RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
internal sealed class ObjectBuilder(
    Type type,
    Constructors constructors,
    FieldDefaults defaults,
    IReadOnlyList<StoredMember> members
)
{
    private readonly int fieldCount = StateField.Of(type).Length;
    private readonly StoredMember[] required = [.. members.Where(member => member.IsRequired)];
    private readonly bool hasSetters = members.Any(member => member is { State: null, Set: not null });

    private readonly Argument[] arguments = Array.ConvertAll(
        constructors.Marked?.GetParameters() ?? [],
        parameter => new Argument(parameter, [.. members.Where(member => Constructors.Binds(parameter, member.Name))])
    );

    /// <summary>Whether a read needs this builder. If not, the serializer sets each field as it reads it.</summary>
    public bool IsNeeded => constructors.Marked is not null || hasSetters;

    /// <summary>Sets the fields of an object whose JSON has just been read.</summary>
    public void Finish(object target)
    {
        // The values are copied, because the application's code may deserialize other objects on this thread. If the JSON
        // repeats a member, its last value counts.
        Dictionary<StoredMember, object?> read = [];
        foreach ((object member, object? value) in ReadMembers.Of(target))
        {
            if (member is StoredMember stored)
            {
                read[stored] = value;
            }
        }

        ReadMembers.End(target);
        if (!Array.TrueForAll(required, read.ContainsKey))
        {
            // The serializer throws next, and names the missing member.
            return;
        }

        if (constructors.Marked is { } constructor)
        {
            Set(target, read, static member => member.State is not null);
            object?[] passed = Array.ConvertAll(arguments, argument => argument.ValueIn(target, read));
            constructor.Invoke(target, BindingFlags.DoNotWrapExceptions, null, passed, null);
            defaults.Set(target);
        }

        // A property without a field of its own may fill a missing one, as after a rename. Its setter sees the stored
        // scalars, and no stored collection, because it might add to that a second time.
        if (hasSetters && read.Keys.Count(static member => member.State is not null) < fieldCount)
        {
            Set(target, read, static member => member.State is { } state && TypeFacts.IsScalar(state.Field.FieldType));
            Set(target, read, static member => member.State is null);
        }

        Set(target, read, static member => member.State is not null);
    }

    private static void Set(object target, Dictionary<StoredMember, object?> read, Func<StoredMember, bool> isChosen)
    {
        foreach ((StoredMember member, object? value) in read)
        {
            if (isChosen(member))
            {
                member.Set?.Invoke(target, value);
            }
        }
    }

    /// <summary>A parameter of the constructor, with the members that have its name.</summary>
    [RequiresUnreferencedCode(StateContract.Reflects)]
    private sealed class Argument(ParameterInfo parameter, StoredMember[] members)
    {
        private readonly Type type = parameter.ParameterType.IsByRef
            ? parameter.ParameterType.GetElementType()!
            : parameter.ParameterType;

        /// <summary>Returns the value to pass. The object has its defaults and its stored fields by now.</summary>
        public object? ValueIn(object target, Dictionary<StoredMember, object?> read)
        {
            foreach (StoredMember member in members)
            {
                if (!read.TryGetValue(member, out object? value))
                {
                    if (parameter.HasDefaultValue)
                    {
                        continue;
                    }

                    value = member.State?.Field.GetValue(target);
                }

                if (value is null || type.IsInstanceOfType(value))
                {
                    return value;
                }

                // The field is a list and the parameter an array, for example. The property has the parameter's type.
                if (
                    member.State?.Property is { CanRead: true } property
                    && type.IsAssignableFrom(property.PropertyType)
                )
                {
                    return property.GetValue(target);
                }
            }

            return Constructors.DefaultOf(parameter);
        }
    }
}
