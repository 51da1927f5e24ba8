using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>A place in a JSON record, as far as it decides what is stored there.</summary>
/// <param name="Contract">How the serializer writes it.</param>
/// <param name="IsQuoted">Whether it is written as text although it is a number, as the key of a dictionary is.</param>
/// <param name="Former">The type that a <see cref="LoomFormerTypeAttribute"/> declares for it, or null.</param>
internal readonly record struct JsonPlace(JsonTypeInfo Contract, bool IsQuoted = false, Type? Former = null);

/// <summary>Derives the shape of a class from the metadata with which System.Text.Json writes it. That works in a native program too.</summary>
internal sealed class JsonShapes : TypeTable<JsonPlace>
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, ValueShape> Known = [];

    public static ValueShape Of(JsonTypeInfo contract) => Known.GetValue(contract, Measure);

    private static ValueShape Measure(JsonTypeInfo contract)
    {
        bool hasReferences =
            contract.Options.ReferenceHandler is { } handler && handler != ReferenceHandler.IgnoreCycles;
        return new JsonShapes().DescribeAll(hasReferences ? "JSON with references" : ValueShape.Json, new(contract));
    }

    protected override TypeShape Describe(JsonPlace type)
    {
        Type declared = type.Contract.Type;
        JsonTypeInfo contract =
            TypeFacts.OptionalOf(declared) is { } inner && !HasOwnConverter(type.Contract)
                ? type.Contract.Options.GetTypeInfo(inner)
                : type.Contract;
        TypeShape shape = contract.Kind switch
        {
            JsonTypeInfoKind.Object => DescribeObject(contract),
            JsonTypeInfoKind.None => DescribeValue(
                Nullable.GetUnderlyingType(declared) is not null ? declared : contract.Type,
                type with
                {
                    Contract = contract,
                }
            ),
            _ => DescribeCollection(contract, type.Former),
        };
        return type.Former is null ? shape : shape with { FormerForm = FormerFormOf(type) };
    }

    /// <summary>Returns the form of a place's former type, or null if its present type cannot read what that has written.</summary>
    private static string? FormerFormOf(JsonPlace place)
    {
        Type former = place.Former!;
        if (FormerTypes.ElementOf(former) is not null)
        {
            return FormerTypes.FormOfCollection(former);
        }

        JsonTypeInfo contract = FormerTypes.ContractOf(former, place.Contract.Options);
        return contract.Kind == JsonTypeInfoKind.None && contract.Type != place.Contract.Type
            ? DescribeValue(former, new(contract, place.IsQuoted)).Forms[0]
            : null;
    }

    /// <summary>Returns whether code outside of System.Text.Json writes a value.</summary>
    public static bool HasOwnConverter(JsonTypeInfo contract) =>
        contract.Converter.GetType().Assembly != typeof(JsonSerializer).Assembly;

    private static TypeShape DescribeValue(Type declared, JsonPlace place)
    {
        Type type = place.Contract.Type;
        if (type.IsEnum)
        {
            return FormerTypes.KeepsNumber(place.Former, type)
                ? EnumShapes.ByNumber(declared)
                : EnumShapes.Of(declared, value => Store(value, place));
        }

        if (HasOwnConverter(place.Contract))
        {
            return new([ShapeForms.Converted]);
        }

        bool takesAll = type == typeof(object) || type.Assembly == typeof(JsonElement).Assembly;
        bool isQuotedNumber = place.IsQuoted && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal;
        return takesAll
            ? new([ShapeForms.Any]) { IsOpen = true }
            : new([ShapeForms.OfValue(declared, isQuotedNumber ? $"{type.Name} as text" : null)]);
    }

    private static (string Text, bool IsNumber) Store(Enum value, JsonPlace place)
    {
        try
        {
            JsonElement stored = JsonSerializer.SerializeToElement(value, place.Contract);
            bool isNumber = stored.ValueKind == JsonValueKind.Number;

            // The key of a dictionary has the name, even where a value has the number.
            return isNumber && place.IsQuoted ? (value.ToString(), false) : (stored.ToString(), isNumber);
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The application's converter does not store this value, so any name will do.
            return (value.ToString(), false);
        }
    }

    private TypeShape DescribeCollection(JsonTypeInfo contract, Type? former)
    {
        string form = contract.KeyType is not null ? ShapeForms.Dictionary : FormerTypes.FormOfList(contract.Type);
        Type? formerElement = former is null ? null : FormerTypes.ElementOf(former);
        return new([form])
        {
            Key = contract.KeyType is { } key
                ? PositionOf(new(contract.Options.GetTypeInfo(key), IsQuoted: key.IsEnum))
                : null,
            Element = PositionOf(
                new(
                    contract.Options.GetTypeInfo(contract.ElementType!),
                    Former: formerElement == contract.ElementType ? null : formerElement
                )
            ),
        };
    }

    private TypeShape DescribeObject(JsonTypeInfo contract)
    {
        bool isAbstract = contract.Type.IsAbstract;
        return new([isAbstract ? ShapeForms.AbstractObject : ShapeForms.Object])
        {
            Source = contract.Type,
            IsOpen = contract.Properties.Any(member => member.IsExtensionData),
            Members = isAbstract ? null : DescribeMembers(contract),
            Discriminator = contract.PolymorphismOptions?.TypeDiscriminatorPropertyName,
            Cases = contract
                .PolymorphismOptions?.DerivedTypes.Where(one => one.TypeDiscriminator is not null)
                .Select(one => new MemberShape(one.TypeDiscriminator!.ToString()!)
                {
                    Type = PositionOf(new(contract.Options.GetTypeInfo(one.DerivedType))),
                    Meanings = one.TypeDiscriminator is int ? [one.DerivedType.Name] : null,
                })
                .ToArray(),
        };
    }

    private MemberShape[] DescribeMembers(JsonTypeInfo owner)
    {
        JsonPropertyInfo[] state = [.. owner.Properties.Where(member => StateMembers.Has(member, owner))];
        return Array.ConvertAll(state, member =>
        {
            JsonNumberHandling numbers = member.NumberHandling ?? owner.NumberHandling ?? owner.Options.NumberHandling;
            bool isEnum = (Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType).IsEnum;
            JsonPlace held = new(
                StateMembers.ContractOf(member),
                !isEnum && numbers.HasFlag(JsonNumberHandling.WriteAsString),
                FormerTypes.Of(member)
            );
            PropertyDefault found = PropertyDefault.Of(member, owner);
            string? value = found.Json?.GetRawText() is { Length: <= DefaultValues.MaxChars } text ? text : null;
            return new MemberShape(member.Name)
            {
                Type = PositionOf(held),
                Source = member.AttributeProvider as MemberInfo,
                Property = member,
                OwnDefault = found,
                IsRequired = found.IsRequired,
                Default = found.IsRequired ? null : value,
                MayBeMissing = IsLeftOut(member, value),
            };
        });
    }

    /// <summary>Returns whether the serializer leaves a member out when it has its default, as with <c>WhenWritingNull</c>.</summary>
    private static bool IsLeftOut(JsonPropertyInfo member, string? defaultValue) =>
        member.Options.DefaultIgnoreCondition switch
        {
            _ when member.ShouldSerialize is not null => defaultValue is not null,
            JsonIgnoreCondition.WhenWritingDefault => defaultValue is not null,
            JsonIgnoreCondition.WhenWritingNull => defaultValue == "null",
            _ => false,
        };
}
