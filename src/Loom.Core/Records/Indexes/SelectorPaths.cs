using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Finds where and how the serializer stores the members that the lambda of an index names.</summary>
/// <remarks>
/// An index holds what is stored, but a query asks for what the application sees. A converter or a hand-written getter
/// can make the two differ, and only running that code tells. So each such place gets one of the <see cref="Checks"/>.
/// </remarks>
internal sealed class SelectorPaths
{
    /// <summary>The tests that each record must pass, by the term that they test. Most indexes need none.</summary>
    public Dictionary<IndexTerm, TermCheck> Checks { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns the place of an object's property or field.</summary>
    /// <param name="owner">The place of the object.</param>
    /// <param name="name">The member's name in C#.</param>
    /// <param name="source">The member that the lambda names, if it names one.</param>
    /// <exception cref="NotSupportedException">The member is computed or ignored.</exception>
    public JsonOperand Member(JsonOperand owner, string name, MemberInfo? source = null)
    {
        JsonTypeInfo contract = owner.Inner;
        JsonPropertyInfo? member = contract
            .Properties.Where(one => JsonFaults.NameOf(one) == name)
            .MaxBy(one => (one.AttributeProvider as MemberInfo)?.DeclaringType == source?.DeclaringType);
        if (
            member is not { Get: not null, IsExtensionData: false }
            || !(contract.Type.IsAbstract || JsonFaults.IsReadBack(member, contract))
        )
        {
            throw new NotSupportedException($"{TypeFacts.NameOf(owner.Type)}.{name} is no stored member.");
        }

        JsonTypeInfo held = StateMembers.ContractOf(member);
        bool hasDefault = IndexedDefaults.TryFind(contract, member, out JsonElement? value);
        IndexTerm term = new(hasDefault ? TermKind.Member : TermKind.RequiredMember, owner.Term)
        {
            Name = member.Name,
            IgnoresCase = contract.Options.PropertyNameCaseInsensitive,
            Value = value,
        };
        if (
            source is PropertyInfo { GetMethod: { } getter } property
            && StoresFields(contract)
            && (
                !getter.IsDefined(typeof(CompilerGeneratedAttribute))
                || (getter.IsVirtual && contract.PolymorphismOptions is not null)
            )
        )
        {
            Checks[term] = (json, _) => RequireSameAsField(json.Deserialize(contract)!, property, member);
        }

        return new(term, held);
    }

    /// <summary>Returns the term that reads the single value at a place. An id is read as the value that it holds.</summary>
    /// <exception cref="NotSupportedException">The place holds no single value.</exception>
    public IndexTerm Read(JsonOperand place)
    {
        KeyPartFormat format = new(place.Type, isIndexed: true);
        if (place.Inner.Kind == JsonTypeInfoKind.Object)
        {
            return IdConversion.Of(place.Type).Property is { } property
                ? Read(Member(place, property.Name, property))
                : throw new NotSupportedException(
                    $"{place.Type.Name} is stored as an object, so select the member that holds its value."
                );
        }

        IndexTerm term = new(TermKind.Read, place.Term)
        {
            Form = format.Form,
            Numbers = place.Type.IsEnum ? NumbersOf(place) : null,
        };
        if (KeyPart.FormOf(place.Type, isIndexed: true) is null || HasOwnConverter(place))
        {
            Checks[term] = (json, value) =>
            {
                if (format.Write(json.Deserialize(place.Contract)) != SelectorValues.ToText(value))
                {
                    throw new FormatException(
                        $"The converter of {place.Type.Name} stores another value than a query asks for."
                    );
                }
            };
        }

        return term;
    }

    private static bool StoresFields(JsonTypeInfo contract) =>
        contract.Options.TypeInfoResolver is StateResolver && !TypeFacts.IsOfRuntime(contract.Type);

    /// <summary>Returns whether code outside of System.Text.Json may decide how a place is stored.</summary>
    private static bool HasOwnConverter(JsonOperand place) =>
        place.Inner.Converter.GetType().Assembly != typeof(JsonSerializer).Assembly
        || (
            place.Type != place.Contract.Type
            && place.Contract.Options.Converters.Any(one => one.CanConvert(place.Contract.Type))
        );

    /// <summary>Returns the number of each name under which an enum is stored, or null if it is stored as numbers.</summary>
    private static SortedDictionary<string, decimal>? NumbersOf(JsonOperand place)
    {
        SortedDictionary<string, decimal> numbers = new(StringComparer.Ordinal);
        foreach (object number in Enum.GetValuesAsUnderlyingType(place.Type))
        {
            JsonElement stored = JsonSerializer.SerializeToElement(Enum.ToObject(place.Type, number), place.Contract);
            if (stored.ValueKind == JsonValueKind.String)
            {
                numbers[stored.GetString()!] = Convert.ToDecimal(number, CultureInfo.InvariantCulture);
            }
        }

        if (numbers.Count == 0)
        {
            return null;
        }

        // After a rename, two names have one number. Only one of them is written, but both are read.
        foreach (string name in Enum.GetNames(place.Type))
        {
            numbers.TryAdd(name, Convert.ToDecimal(Enum.Parse(place.Type, name), CultureInfo.InvariantCulture));
        }

        return numbers;
    }

    private static void RequireSameAsField(object owner, PropertyInfo property, JsonPropertyInfo member)
    {
        object? shown = property.GetValue(owner);

        // A derived type has its own contract, which may store a field that its override hides.
        JsonTypeInfo actual = member.Options.GetTypeInfo(owner.GetType());
        object? stored = actual.Properties.FirstOrDefault(one => one.Name == member.Name)?.Get?.Invoke(owner);
        bool isSame = shown is IEnumerable list and not string
            ? list.Cast<object>().SequenceEqual((stored as IEnumerable)?.Cast<object>() ?? [])
            : Equals(shown, stored);
        if (!isSame)
        {
            throw new FormatException(
                $"The getter of {property.Name} returns another value than its stored field has."
            );
        }
    }
}
