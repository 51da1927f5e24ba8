using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Finds where and how the serializer stores the members that a lambda names.</summary>
/// <remarks>
/// A term reads what is stored, but a lambda means what the application sees. A converter or a hand-written getter can make
/// the two differ, and only running that code tells. So each such place gets one of the <see cref="Checks"/>.
/// </remarks>
internal sealed class StoredPlaces
{
    private static readonly ConditionalWeakTable<
        JsonTypeInfo,
        ConcurrentDictionary<(string Name, MemberInfo? Source, JsonTypeInfo StoredAs), StoredMemberFacts>
    > Members = [];
    private static readonly ConditionalWeakTable<JsonTypeInfo, StoredValueFacts> Values = [];

    /// <summary>The tests that each record must pass, by the term that they test. Most lambdas need none.</summary>
    public Dictionary<Term, TermCheck> Checks { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns how an enum is stored at a place, or null if the place holds no enum that is stored by name.</summary>
    public static EnumNames? NamesAt(Operand operand) =>
        operand is JsonOperand { Type.IsEnum: true } place && FactsOf(place) is { NeedsCheck: false } facts
            ? facts.Names
            : null;

    /// <summary>Returns the place of an object's property or field.</summary>
    /// <param name="owner">The place of the object.</param>
    /// <param name="name">The member's name in C#.</param>
    /// <param name="source">The member that the lambda names, if it names one.</param>
    /// <exception cref="NotSupportedException">The member is computed or ignored.</exception>
    public JsonOperand Member(JsonOperand owner, string name, MemberInfo? source = null)
    {
        JsonTypeInfo contract = owner.Inner;
        StoredMemberFacts facts = Members
            .GetOrCreateValue(contract)
            .GetOrAdd(
                (name, source, owner.Base ?? contract),
                static (key, type) => FindMember(type, key.StoredAs, key.Name, key.Source),
                contract
            );
        Term term = facts.Term with { Operands = [owner.Term] };
        if (facts.Check is { } check)
        {
            Checks[term] = check;
        }

        return new(term, facts.Held) { Comparer = facts.Comparer };
    }

    /// <summary>Returns the term that reads the single value at a place. An id is read as the value that it holds.</summary>
    /// <exception cref="NotSupportedException">The place holds no single value.</exception>
    public Term Read(JsonOperand place)
    {
        StoredValueFacts facts = FactsOf(place);
        if (place.Inner.Kind == JsonTypeInfoKind.Object)
        {
            return IdConversion.Of(place.Type).Property is { } property
                ? Read(Member(place, property.Name, property))
                : throw new NotSupportedException(
                    $"{place.Type.Name} is stored as an object, so select the property that holds its value."
                );
        }

        Term term = new(TermKind.Read, place.Term) { Form = facts.Format.Form, Numbers = facts.Names?.Numbers };
        if (facts.NeedsCheck)
        {
            Checks[term] = (json, value) =>
            {
                if (
                    facts.Format.Write(JsonSerializer.Deserialize(json.Bytes, place.Contract))
                    != Encoding.UTF8.GetString(StoredScalars.WriteKey(value))
                )
                {
                    throw new FormatException(
                        $"The converter of {place.Type.Name} stores another value than a query asks for."
                    );
                }
            };
        }

        return term;
    }

    private static StoredValueFacts FactsOf(JsonOperand place) =>
        Values.GetOrAdd(
            place.Contract,
            static (_, one) =>
                new(
                    new(one.Type, isIndexed: true),
                    one.Type.IsEnum ? EnumNames.Of(one.Type, one.Contract) : null,
                    ClrValues.FormOf(one.Type) is null || HasOwnConverter(one)
                ),
            place
        );

    private static StoredMemberFacts FindMember(
        JsonTypeInfo contract,
        JsonTypeInfo storedAs,
        string name,
        MemberInfo? source
    )
    {
        JsonPropertyInfo? member = contract
            .Properties.Where(one => JsonFaults.NameOf(one) == name)
            .MaxBy(one => (one.AttributeProvider as MemberInfo)?.DeclaringType == source?.DeclaringType);
        if (
            member is not { Get: not null, IsExtensionData: false }
            || !(contract.Type.IsAbstract || JsonFaults.IsReadBack(member, contract))
        )
        {
            throw new NotSupportedException(
                $"{TypeFacts.NameOf(contract.Type)}.{name} is no stored property. If it is computed, write its formula in the lambda."
            );
        }

        RequireOneName(contract, storedAs, member);
        bool hasDefault = IndexedDefaults.TryFind(contract, member, out JsonElement? value);
        Term term = new(hasDefault ? TermKind.Member : TermKind.RequiredMember)
        {
            Name = member.Name,
            SourceName = name,
            IsNullableInSource = Nullable.GetUnderlyingType(member.PropertyType) is not null,
            IgnoresCase = contract.Options.PropertyNameCaseInsensitive,
            Value = value is { } json ? Scalar.OfJson(Encoding.UTF8.GetBytes(json.GetRawText())) : Scalar.Null,
        };
        Lazy<object?> comparer = new(() => ComparerOf(contract, member));
        return new(term, StateMembers.ContractOf(member), MemberChecks.Of(contract, storedAs, member, source), () =>
            comparer.Value
        );
    }

    /// <summary>
    /// Refuses a member that a derived type stores under another name, because a term reads one name in all records. That
    /// happens with <c>[JsonNamingPolicy]</c>, which a derived class does not inherit from its base.
    /// </summary>
    private static void RequireOneName(JsonTypeInfo contract, JsonTypeInfo storedAs, JsonPropertyInfo member)
    {
        string name = JsonFaults.NameOf(member);
        foreach (Type derived in storedAs.PolymorphismOptions?.DerivedTypes.Select(one => one.DerivedType) ?? [])
        {
            if (!contract.Type.IsAssignableFrom(derived) || derived.IsAbstract)
            {
                continue;
            }

            string[] storedNames =
            [
                .. from one in contract.Options.GetTypeInfo(derived).Properties
                where JsonFaults.NameOf(one) == name
                select one.Name,
            ];
            if (storedNames is [var other, ..] && !storedNames.Contains(member.Name))
            {
                string type = TypeFacts.NameOf(derived);
                throw new NotSupportedException(
                    $"{TypeFacts.NameOf(contract.Type)}.{name} is stored as '{member.Name}', but as '{other}' in {type}. Read it through a cast to each derived type, as in x is {type} ? (({type})x).{name} : …"
                );
            }
        }
    }

    /// <summary>Looks at a blank object, because only the constructor of a class knows the comparer of its set or dictionary.</summary>
    private static object? ComparerOf(JsonTypeInfo contract, JsonPropertyInfo member) =>
        BlankObjects.TryRead(contract, BlankObjects.TryCreate(contract), member, out object? collection)
        && collection is not null
            ? Collections.ComparerOf(collection)
            : null;

    /// <summary>Returns whether code outside of System.Text.Json may decide how a place is stored.</summary>
    private static bool HasOwnConverter(JsonOperand place) =>
        place.Inner.Converter.GetType().Assembly != typeof(JsonSerializer).Assembly
        || (
            place.Type != place.Contract.Type
            && place.Contract.Options.Converters.Any(one => one.CanConvert(place.Contract.Type))
        );

    /// <param name="Term">The term that reads the member, without its operand.</param>
    /// <param name="Held">How the member's value is serialized.</param>
    /// <param name="Check">The test of a hand-written getter, or null.</param>
    /// <param name="Comparer">See <see cref="JsonOperand.Comparer"/>.</param>
    private sealed record StoredMemberFacts(Term Term, JsonTypeInfo Held, TermCheck? Check, Func<object?> Comparer);

    private sealed record StoredValueFacts(KeyPartFormat Format, EnumNames? Names, bool NeedsCheck);
}
