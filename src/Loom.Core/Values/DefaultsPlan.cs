using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Loom.Core.Values;

/// <summary>
/// Sets the fields of deserialized objects whose JSON has one certain list of members, and gives the missing fields their
/// defaults. All records that one version of a type has written have the same list, so reflection decides the steps once,
/// and not for each record.
/// </summary>
[RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
internal sealed class DefaultsPlan
{
    private readonly Type type;
    private readonly StoredMember?[] read;

    // Each of these has positions in the list of the members that were read.
    private readonly int[] storedFields;
    private readonly int[] storedScalars;
    private readonly int[] setters;

    // At most one of these two runs, with the arguments.
    private readonly Initializers? initializers;
    private readonly ConstructorInfo? constructor;
    private readonly Argument[] arguments = [];

    private readonly MissingField[] missing;

    /// <summary>Decides the steps for one list of members.</summary>
    /// <param name="type">The type of the objects.</param>
    /// <param name="constructors">Its constructors.</param>
    /// <param name="members">All members that its JSON can have.</param>
    /// <param name="read">The members that were read, in their order. A null is skipped.</param>
    public DefaultsPlan(Type type, Constructors constructors, IReadOnlyList<StoredMember> members, StoredMember?[] read)
    {
        this.type = type;
        this.read = read;

        // If the JSON repeats a member, its last value counts.
        StoredMember[] present = [.. read.OfType<StoredMember>().Distinct()];
        int[] PositionsOf(Func<StoredMember, bool> chosen) =>
            [.. present.Where(chosen).Select(member => Array.LastIndexOf(read, member))];

        StateField[] lacking =
        [
            .. StateField.Of(type).Except(present.Select(member => member.State).OfType<StateField>()),
        ];
        storedFields = PositionsOf(member => member.State is not null);
        setters = lacking.Length == 0 ? [] : PositionsOf(member => member is { State: null, Set: not null });
        storedScalars =
            setters.Length == 0
                ? []
                : PositionsOf(member => member.State is { } state && TypeFacts.IsScalar(state.Field.FieldType));
        if (constructors is { HasParameterless: false, Closest: { } closest })
        {
            arguments = Array.ConvertAll(closest.GetParameters(), parameter => new Argument(
                parameter,
                PositionsOf(member => Constructors.Binds(parameter, member.Name))
            ));
            if (constructors.Marked is null && !type.IsValueType && RuntimeFeature.IsDynamicCodeSupported)
            {
                initializers = constructors.GetInitializers();
            }
            else if (
                constructors.Marked is not null
                || !type.IsValueType
                || members.Any(member => lacking.Contains(member.State))
            )
            {
                // The constructor of a struct calls no other, so nothing tells its initializers from its body.
                constructor = closest;
            }
        }

        missing = Array.ConvertAll(lacking, field => Describe(field, constructors.ParameterOf(field)));
    }

    /// <summary>Returns whether this is the plan for these members.</summary>
    public bool Fits(ReadOnlySpan<(object Member, object? Value)> members)
    {
        bool isSame = members.Length == read.Length;
        for (int i = 0; isSame && i < read.Length; i++)
        {
            isSame = ReferenceEquals(members[i].Member, read[i]);
        }

        return isSame;
    }

    /// <summary>
    /// Finishes an object, given the value of each member that was read. The application's code runs before the stored
    /// fields are set for good, so that it cannot change them.
    /// </summary>
    /// <exception cref="JsonException">Only the body of a constructor knows the default of a missing field.</exception>
    public void Run(object target, object?[] values)
    {
        Initialize(target, values);
        foreach (MissingField field in missing)
        {
            if (field.Default is not null && IsUnset(field.State, target))
            {
                field.State.Field.SetValue(target, field.Default);
            }
        }

        // A property without a field of its own may fill a missing one, as after a rename. Its setter sees the stored
        // scalars, and no stored collection, because it might add to that a second time.
        Set(target, values, storedScalars);
        Set(target, values, setters);

        Set(target, values, storedFields);
        foreach (MissingField field in missing)
        {
            if (field.NeedsBody && IsUnset(field.State, target))
            {
                throw new JsonException(
                    $"{TypeFacts.NameOf(type)}.{field.State.Name} is not stored, and gets its value in the body of a constructor, which a read does not run. {ObjectBuilder.Fix}"
                );
            }
        }
    }

    private static bool IsUnset(StateField field, object target) =>
        field.Field.GetValue(target) is not { } value
        || (
            value.GetType() == field.Field.FieldType
            && field.Field.FieldType.IsValueType
            && value.Equals(RuntimeHelpers.GetUninitializedObject(field.Field.FieldType))
        );

    private void Set(object target, object?[] values, int[] positions)
    {
        foreach (int position in positions)
        {
            read[position]!.Set?.Invoke(target, values[position]);
        }
    }

    /// <summary>Runs the field initializers or the constructor of a deserialized object, if the plan has either.</summary>
    private void Initialize(object target, object?[] values)
    {
        if (arguments.Length == 0)
        {
            return;
        }

        Set(target, values, storedFields);
        object?[] passed = new object?[arguments.Length];
        for (int i = 0; i < passed.Length; i++)
        {
            passed[i] = ValueOf(arguments[i], target, values);
        }

        initializers?.Run(target, passed);
        constructor?.Invoke(target, BindingFlags.DoNotWrapExceptions, null, passed, null);
    }

    private object? ValueOf(Argument argument, object target, object?[] values)
    {
        foreach (int position in argument.Positions)
        {
            object? value = values[position];
            if (value is null || argument.Type.IsInstanceOfType(value))
            {
                return value;
            }

            // The field is a list and the parameter an array, for example. The property has the parameter's type.
            if (
                read[position]!.State?.Property is { CanRead: true } property
                && argument.Type.IsAssignableFrom(property.PropertyType)
            )
            {
                return property.GetValue(target);
            }
        }

        return argument.Default;
    }

    private MissingField Describe(StateField field, ParameterInfo? parameter)
    {
        object? value = parameter is null ? null : Constructors.DefaultOf(parameter);
        return new(field, field.Field.FieldType.IsInstanceOfType(value) ? value : null, NeedsBody(field, parameter));
    }

    /// <summary>
    /// Returns whether a missing field would be unset only because the field initializers ran without the constructor's
    /// body. A field with a constructor parameter may rightly be unset, unless the body must replace its null, as in
    /// <c>tags ?? []</c>.
    /// </summary>
    private bool NeedsBody(StateField field, ParameterInfo? parameter) =>
        initializers is not null
        && setters.Length == 0
        && !field.IsHashCode
        && initializers.IsAssignedInBody(field)
        && (
            parameter is null
            || (
                parameter is { HasDefaultValue: true, DefaultValue: null }
                && !field.Field.FieldType.IsValueType
                && new NullabilityInfoContext().Create(field.Field).ReadState == NullabilityState.NotNull
            )
        );

    /// <summary>A field that the JSON lacks, with the default of its constructor parameter.</summary>
    private sealed record MissingField(StateField State, object? Default, bool NeedsBody);

    /// <summary>A parameter of the constructor, with the positions of the members that have its name.</summary>
    [RequiresUnreferencedCode(StateContract.Reflects)]
    private sealed class Argument(ParameterInfo parameter, int[] positions)
    {
        public Type Type { get; } =
            parameter.ParameterType.IsByRef ? parameter.ParameterType.GetElementType()! : parameter.ParameterType;

        public object? Default { get; } = Constructors.DefaultOf(parameter);

        public int[] Positions => positions;
    }
}
