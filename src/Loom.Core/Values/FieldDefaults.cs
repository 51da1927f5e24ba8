using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Loom.Core.Values;

/// <summary>Gives the fields of a new object their defaults, before a read sets those that the record has.</summary>
/// <remarks>
/// The default of a field is the first of these that exists:
/// <list type="number">
/// <item>its <c>[DefaultValue]</c>;</item>
/// <item>the default of the constructor parameter with its name;</item>
/// <item>what the constructor that a read runs has put there;</item>
/// <item>that of its type: 0, false, null, or empty for a collection that may not be null.</item>
/// </list>
/// Shapes and indexes learn a default from a blank object, so they always have the one that is set here.
/// </remarks>
[RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
internal sealed class FieldDefaults(Type type, Constructors constructors)
{
    private readonly NullabilityInfoContext nullability = new();
    private readonly List<(FieldInfo Field, object? Value)> declared = [];
    private readonly List<(FieldInfo Field, Func<object> Create)> collections = [];
    private object? sample;

    /// <summary>Whether <see cref="Set"/> has anything to do.</summary>
    public bool Any => declared.Count > 0 || collections.Count > 0;

    /// <summary>Finds the default of a field. Call it for each field, before the first read.</summary>
    /// <param name="field">The field.</param>
    /// <param name="storedName">Its name in JSON, which a parameter keeps when its property is renamed.</param>
    /// <param name="mayBeLeftOut">Whether the serializer leaves a null out. The default must then be null.</param>
    /// <returns>False if the field is a reference that may not be null, and has no default.</returns>
    public bool Add(StateField field, string? storedName, bool mayBeLeftOut)
    {
        if (TryFindDeclared(field, storedName, out object? value))
        {
            declared.Add((field.Field, value));
            return true;
        }

        if (mayBeLeftOut || IsSetByConstructor(field))
        {
            return true;
        }

        NullabilityState state = NullabilityOf(field);
        if (state != NullabilityState.Nullable && EmptyOf(field.Field.FieldType) is { } create)
        {
            collections.Add((field.Field, create));
            return true;
        }

        return state != NullabilityState.NotNull || field.Field.FieldType.IsValueType;
    }

    /// <summary>Returns whether an attribute or a parameter gives the default of a field.</summary>
    public bool IsDeclared(StateField field) => declared.Exists(one => one.Field == field.Field);

    /// <summary>Sets the defaults on an object whose constructor has run, or which needs none.</summary>
    public void Set(object target)
    {
        foreach ((FieldInfo field, object? value) in declared)
        {
            field.SetValue(target, value is Array array ? array.Clone() : value);
        }

        foreach ((FieldInfo field, Func<object> create) in collections)
        {
            if (constructors.Marked is null || IsUnset(field, target))
            {
                field.SetValue(target, create());
            }
        }
    }

    /// <summary>Returns whether a field is null or zero. It compares bits, because a struct's own Equals may throw on zero.</summary>
    private static bool IsUnset(FieldInfo field, object target) =>
        RuntimeHelpers.Equals(field.GetValue(target), TypeFacts.ZeroOf(field.FieldType));

    /// <summary>Returns a function that makes an empty collection, or null if the type is no collection or has none.</summary>
    private static Func<object>? EmptyOf(Type type)
    {
        if (type == typeof(string) || !type.IsAssignableTo(typeof(IEnumerable)))
        {
            return null;
        }

        // These cannot change, so all objects may share them.
        const BindingFlags Static = BindingFlags.Public | BindingFlags.Static;
        object? shared = type.IsSZArray
            ? Array.CreateInstanceFromArrayType(type, 0)
            : type.GetField("Empty", Static)?.GetValue(null) ?? type.GetProperty("Empty", Static)?.GetValue(null);
        if (type.IsInstanceOfType(shared) && TypeFacts.IsOfRuntime(type))
        {
            return () => shared;
        }

        Type? made = type.IsInterface ? ClassFor(type) : type;
        return made is { IsAbstract: false } && made.GetConstructor([]) is not null
            ? () => Activator.CreateInstance(made)!
            : null;
    }

    /// <summary>Returns the class as which System.Text.Json reads the interface of a collection.</summary>
    private static Type? ClassFor(Type face)
    {
        Type[] classes = face.GenericTypeArguments.Length switch
        {
            1 => [typeof(List<>), typeof(HashSet<>)],
            2 => [typeof(Dictionary<,>)],
            _ => [],
        };
        return classes
            .Select(one => one.MakeGenericType(face.GenericTypeArguments))
            .FirstOrDefault(face.IsAssignableFrom);
    }

    private bool TryFindDeclared(StateField field, string? storedName, out object? value)
    {
        ParameterInfo? parameter = constructors.ParameterOf(field.BareName) ?? constructors.ParameterOf(storedName);
        ICustomAttributeProvider?[] places = [field.Field, field.IsShownByProperty ? field.Property : null, parameter];
        string name = $"{TypeFacts.NameOf(type)}.{field.Name}";
        if (DeclaredDefaults.TryFind(field.Field.FieldType, name, places, out value))
        {
            return true;
        }

        // A [JsonConstructor] gets the default of its parameter as an argument, and may make something else of it.
        value = parameter is null || constructors.Marked is not null ? null : Constructors.DefaultOf(parameter);
        if (value is not null && !field.Field.FieldType.IsInstanceOfType(value))
        {
            value = Widen(value, field.Field.FieldType);
        }

        return value is not null;
    }

    /// <summary>Converts the number of a parameter to that of its field, as in <c>int price = 5</c> for a decimal.</summary>
    private static object? Widen(object value, Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        try
        {
            return TypeFacts.IsNumber(type) && TypeFacts.IsNumber(value.GetType())
                ? Convert.ChangeType(value, type, System.Globalization.CultureInfo.InvariantCulture)
                : null;
        }
        catch (OverflowException)
        {
            return null;
        }
    }

    private bool IsSetByConstructor(StateField field)
    {
        if (!constructors.HasParameterless)
        {
            return false;
        }

        try
        {
            sample ??= Activator.CreateInstance(type, nonPublic: true)!;
            return !IsUnset(field.Field, sample);
        }
        catch (TargetInvocationException)
        {
            // Each read runs this constructor, and reports its exception.
            return true;
        }
    }

    /// <summary>Returns whether a field may be null. For an automatic property, its declaration says that.</summary>
    public NullabilityState NullabilityOf(StateField field) =>
        field is { IsAutomatic: true, Property: { } property }
            ? nullability.Create(property).ReadState
            : nullability.Create(field.Field).ReadState;
}
