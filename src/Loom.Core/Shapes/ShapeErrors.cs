using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Creates the errors for a class that does not fit its map. <c>RefactoringTests</c> follows each piece of advice.</summary>
/// <param name="map">The name of the map.</param>
/// <param name="format">The <see cref="ValueShape.Format"/> of the class.</param>
/// <param name="nextVersion">The first version that the map has not used, or null if the class only reads an older one.</param>
internal sealed class ShapeErrors(string map, string format, int? nextVersion)
{
    /// <summary>The max number of refusals in one message.</summary>
    private const int MaxListed = 20;

    /// <summary>Stands for a former enum or a type with a converter, because a shape has no names of types.</summary>
    private const string UnknownType = "TheOldType";

    private string Convert =>
        format == ValueShape.KeyText ? "give the map another name, and copy the records into it"
        : nextVersion is null ? "give ReadVersion a copy of the class as it was, with copies of the classes in it"
        : $"keep the old class, and convert its records with SetVersion({nextVersion}), ReadVersion and KeepWritingVersion, which take LoomSerializer.Json<OldClass>(). An index on a property that this changes cannot be used until all records are rewritten";

    /// <summary>Throws one error with all refusals of a class, so that one more deployment can mend them all.</summary>
    public static void ThrowIfAny(IEnumerable<LoomException> refusals)
    {
        string[] all = [.. refusals.Select(one => one.Text).Distinct()];
        if (all.Length == 0)
        {
            return;
        }

        string more = all.Length > MaxListed ? $" There are {all.Length - MaxListed} more." : "";
        throw new LoomException(
            LoomErrorCode.ShapeMismatch,
            $"{string.Join('\n', all.Take(MaxListed))}{more} A test with CheckShapesAsync finds this before you deploy (docs/embed/testing.md)."
        );
    }

    public static LoomException Unreadable(string map) =>
        new(
            LoomErrorCode.ShapeMismatch,
            $"The stored shape of the map '{map}' cannot be read. Nothing was applied. Drop it with `loom map drop-shape`. The next write then stores the shape of its class.",
            inner: new FormatException("The bytes are no shape.")
        );

    /// <summary>Returns whether an error says that the application's class is wrong, and not the store or its shape.</summary>
    public static bool BlamesClass(Exception error) =>
        error is LoomException { Code: LoomErrorCode.ShapeMismatch, InnerException: null };

    public static LoomException NoUpgrade(string map, int version) =>
        new(
            LoomErrorCode.ShapeMismatch,
            $"The map '{map}' may have records of version {version}, which this process cannot read. Nothing was applied. Call ReadVersion({version}, ...) with the class that wrote them (docs/embed/changing-types.md)."
        );

    public static LoomException Outdated(string map, int version) =>
        new(
            LoomErrorCode.ShapeMismatch,
            $"The map '{map}' has records of version {version}, which this process can neither read nor find by an index. Nothing was applied. Roll back only as far as the first release that calls SetVersion({version}) (docs/embed/changing-types.md)."
        );

    public static LoomException TooLarge() =>
        new(
            LoomErrorCode.RequestTooLarge,
            "The class of the map has too many properties for a shape of 512 KiB. Nothing was applied. Split the class, or set LoomMapOptions.ChecksShape to false."
        );

    public LoomException OtherForm(string path, string stored, string own) =>
        Refuse(
            $"stores {(format == ValueShape.KeyText ? "its keys" : ShapePath.Show(path))} as {stored}, and this process would use {own}",
            $"Undo that change of the type, the converter or the JSON options. Or {Convert}"
        );

    /// <summary>Creates the error for a place whose type has changed. It shows the attribute that allows the change, if one can.</summary>
    public LoomException OtherForm(SharedPlace place, string stored)
    {
        string form = place.Own.Forms[0];
        if (
            place.Holder is not { Property: { } property } member
            || place.Own.FormerForm == stored
            || !ShapeForms.MayBecome(stored, form)
            || FormerTypeOf(property.PropertyType, place.Path, stored) is not { } former
            || (form == ShapeForms.Converted && FormerTypes.Of(property) is not null)
        )
        {
            return OtherForm(place.Path, stored, form);
        }

        string name = $"{TypeFacts.NameOf(property.DeclaringType)}.{JsonFaults.NameOf(property)}";
        string hint = former.Contains(UnknownType, StringComparison.Ordinal)
            ? $" Replace {UnknownType} with the former type, which must stay in your code, and in your JsonSerializerContext if you have one."
            : "";
        return Refuse(
            $"stores {place.Path} as {stored}, and this process would use {form}",
            $"If the new type reads each stored value and means the same by it, put {SourceLines.Attribute(member, $"LoomFormerType(typeof({former}))")} on {name}.{hint} That attribute is in the package Loom.Core. Old servers and a rollback then fail at each value that their type cannot hold. Otherwise {Convert}"
        );
    }

    public LoomException OtherDiscriminator(SharedPlace place) =>
        Refuse(
            $"has records of a class without derived types, which would not notice the name {place.Own.Discriminator}, and would read each derived type of {NameOf(place)} as the base type",
            $"Remove the TypeDiscriminatorPropertyName, so that old servers get an error for such a record. Or {Convert}"
        );

    /// <param name="place">The object that has lost a member.</param>
    /// <param name="lost">That member.</param>
    /// <param name="added">The path of a new member, anywhere in the record.</param>
    /// <param name="candidates">The new members of the same object whose types fit the lost one.</param>
    public LoomException MaybeRenamed(SharedPlace place, MemberShape lost, string added, MemberShape[] candidates)
    {
        string cause =
            $"stores {ShapePath.Member(place.Path, lost.Name)}, which {NameOf(place)} lacks, while {added} is new";
        if (format != ValueShape.Json)
        {
            return Refuse(cause, $"Undo that change. Or {Convert}");
        }

        if (Array.Exists(candidates, one => one.Source?.Name == lost.Name))
        {
            return Refuse(
                cause,
                $"Only the stored name has changed. Use the PropertyNamingPolicy and the [JsonPropertyName] that wrote the records. Or {Convert}"
            );
        }

        string renames = string.Concat(candidates.Take(3).Select(one => RenameOf(place, lost, one)));
        return Refuse(
            cause,
            $"{renames}If its value has moved or has another type, {Convert}. If another service uses it, add it to this class too. Only if no one needs its values, {Removal(place, lost)}"
        );
    }

    public LoomException Removed(SharedPlace place, MemberShape lost) =>
        Refuse(
            $"stores {ShapePath.Member(place.Path, lost.Name)}, which {NameOf(place)} lacks",
            $"Add it again if another service uses it, or until each record has its value in the property that replaces it. Only if no one needs its values, {Removal(place, lost)}"
        );

    public LoomException NoLongerRead(SharedPlace place, MemberShape lost) =>
        Refuse(
            $"stores {ShapePath.Member(place.Path, lost.Name)}, which {NameOf(place)} still has but would not read. It is computed or ignored, or the serializer cannot see it",
            $"Make it a public property with a setter. Only if no one needs its stored values, {Removal(place, lost)}"
        );

    public LoomException OtherFlags(SharedPlace place, string name, string stored) =>
        Refuse(
            $"stores the flags {stored} of {NameOf(place)} as {name}, which this process would read as other flags",
            $"Keep {name} as it was, and give the new combination a new name"
        );

    public LoomException Renumbered(SharedPlace place, string name, string stored, string own) =>
        Refuse(
            $"stores {name} of {NameOf(place)} under the number {stored}, and this process under {own}",
            place.Own.Source is { IsEnum: true }
                ? $"Write `{name} = {stored}` in the enum, and give each new value a number that was never used"
                : $"Restore the old order. Or {Convert}"
        );

    public LoomException LostCase(SharedPlace place, MemberShape lost)
    {
        string keep =
            lost.Meanings is not null || format != ValueShape.Json ? "Add it again."
            : lost.Type is null
                ? $"If you have renamed it, put [JsonStringEnumMemberName(\"{lost.Name}\")] on the new name."
            : $"If you have renamed its class, keep \"{lost.Name}\" in its [JsonDerivedType].";
        if (place.Own is { Cases: null, Members: not null })
        {
            keep =
                $"Add its [JsonDerivedType] again. A class that only reads may instead have a string property with [JsonPropertyName(\"{place.Stored.Discriminator}\")], to tell the types apart by itself.";
        }

        return Refuse(
            $"may store the {(lost.Type is null ? "value" : "derived type")} {lost.Name}, which {NameOf(place)} lacks",
            $"{keep} Only if no record has it any more, {Removal(place, lost)}"
        );
    }

    /// <param name="place">The object.</param>
    /// <param name="member">Its member without a default.</param>
    /// <param name="stored">The default that earlier classes have given it, or null if it is new.</param>
    public LoomException NoDefault(SharedPlace place, MemberShape member, string? stored)
    {
        bool isExplicit = member.Source?.IsDefined(typeof(JsonRequiredAttribute)) == true;
        string fix =
            isExplicit ? "Remove its [JsonRequired]"
            : stored is null ? AskForDefault(place, member)
            : SourceLines.GiveDefault(member, NameOf(place, member), DefaultValues.Parse(stored));
        return Refuse(
            $"may have records without {NameOf(place, member)}, and that property has no constant default. They would fail, or get a value that the class does not mean",
            $"{(stored is null ? UnlessRenamed(place) : "")}{fix}. {FillOlderRecords(place, member)}"
        );
    }

    public LoomException UnknownDefault(SharedPlace place, MemberShape member) =>
        Refuse(
            $"may have records without {NameOf(place, member)}. Loom cannot know its default, because {NameOf(place)} has no parameterless constructor, and Loom runs no other to see what it gives",
            $"{UnlessRenamed(place)}{AskForDefault(place, member)}. {FillOlderRecords(place, member)}"
        );

    public LoomException IndexedDefault(SharedPlace place, MemberShape member) =>
        Refuse(
            $"may have records without {NameOf(place, member)}, which an index reads. An index needs a constant default, and Loom cannot know whether the constructor always gives {member.Default}",
            $"{UnlessRenamed(place)}{SourceLines.GiveDefault(member, NameOf(place, member), DefaultValues.Parse(member.Default))}"
        );

    public LoomException OtherDefault(SharedPlace place, MemberShape member, string stored) =>
        Refuse(
            $"may have records without {NameOf(place, member)}. They are read as {stored}, and this process would read {member.Default}",
            $"Keep the default {stored} for them: {SourceLines.GiveDefault(member, NameOf(place, member), DefaultValues.Parse(stored))}. {FillOlderRecords(place, member)}"
        );

    /// <summary>Returns the type that a property had, in C#, or null if it has only got a converter.</summary>
    /// <param name="type">Its present type.</param>
    /// <param name="path">The changed place: the property, or the elements in it.</param>
    /// <param name="stored">The former form of that place.</param>
    private static string? FormerTypeOf(Type type, string path, string stored)
    {
        if (path.EndsWith("[]", StringComparison.Ordinal) && FormerTypes.ElementOf(type) is { } element)
        {
            string? inner = FormerTypeOf(element, path[..^2], stored);
            return inner is null
                ? null
                : FormerTypes.FormOfCollection(type) switch
                {
                    ShapeForms.Set => $"HashSet<{inner}>",
                    ShapeForms.Dictionary =>
                        $"Dictionary<{SourceLines.TypeOf(Collections.TypesOf(type, isDictionary: true).Key)}, {inner}>",
                    _ => $"List<{inner}>",
                };
        }

        return stored.TrimEnd('?') switch
        {
            ShapeForms.List => $"List<{SourceLines.TypeOf(FormerTypes.ElementOf(type)!)}>",
            ShapeForms.Set => $"HashSet<{SourceLines.TypeOf(FormerTypes.ElementOf(type)!)}>",
            ShapeForms.EnumByNumber when (Nullable.GetUnderlyingType(type) ?? type).IsEnum => stored.EndsWith('?')
                ? "int?"
                : "int",
            ShapeForms.Converted or ShapeForms.EnumByName or ShapeForms.EnumByNumber => UnknownType,
            var name when name == TypeFacts.NameOf(type) => null,
            _ => SourceLines.TypeOf(stored),
        };
    }

    /// <summary>The update is named after the member, because a name that was used before would do nothing.</summary>
    private static string FillOlderRecords(SharedPlace place, MemberShape member) =>
        $"To give those records real values once no old server is left, call `await map.UpdateInStepsAsync(record => ..., name: \"fill-{NameOf(place, member)}\")`";

    /// <summary>Returns the advice for a member without a known default. It keeps a value that the class is seen to give that member.</summary>
    private static string AskForDefault(SharedPlace place, MemberShape member)
    {
        string name = NameOf(place, member);
        JsonPropertyInfo property = member.Property!;
        JsonElement? seen = place.Own.Source is { } owner
            ? PropertyDefault.ProposalFor(property, property.Options.GetTypeInfo(owner))
            : null;
        string give = SourceLines.GiveDefault(member, name, seen ?? DefaultValues.Parse(member.Default));
        if (StateMembers.IsDrawn(property) && seen is { } time)
        {
            return $"If {time.GetRawText()} is a constant: {give}. If it comes from the clock: {SourceLines.GiveDefault(member, name, null)}";
        }

        return seen is null && TypeFacts.IsScalar(property.PropertyType) && !StateMembers.IsDrawn(property)
            ? $"{give}. If those records should have another value, such as that of an initializer, write that instead"
            : give;
    }

    /// <summary>A renamed member looks like a new one, but each record has it, and so it needs no default.</summary>
    private static string UnlessRenamed(SharedPlace place) =>
        place.LostMembers.Any() ? "If it is only renamed, its [JsonPropertyName] is enough. Otherwise: " : "";

    private static string NameOf(SharedPlace place) =>
        place.Own.Source is { } type ? TypeFacts.NameOf(type) : "the key";

    private static string NameOf(SharedPlace place, MemberShape member) =>
        $"{NameOf(place)}.{(member.Source?.Name is [not '<', ..] name ? name : member.Name)}";

    private static string Removal(SharedPlace place, MemberShape lost) =>
        $"put [LoomRemoved(\"{lost.Name}\")] on {NameOf(place)}"
        + (
            lost.Type is null || place.Stored.Members?.Contains(lost) != true
                ? ""
                : ", with Erase = true if each write should drop them"
        )
        + (
            lost.IsRequired
                ? ". Before that, deploy a release that gives the property a constant default, or old servers and a rollback cannot read new records"
                : ""
        );

    private static string RenameOf(SharedPlace place, MemberShape lost, MemberShape added)
    {
        // The target "property:" is right on a property too, and needed on a parameter of a record.
        string fix = added.Source switch
        {
            FieldInfo { Name: ['<', ..] } =>
                "undo that, because no attribute reaches the parameter of a primary constructor",
            FieldInfo => $"put [JsonPropertyName(\"{lost.Name}\")] on that",
            _ => $"put [property: JsonPropertyName(\"{lost.Name}\")] on that",
        };
        return $"If it is now {NameOf(place, added)}, {fix}. ";
    }

    private LoomException Refuse(string cause, string fix)
    {
        // The stored names come from other callers, and the message may end up in a terminal.
        string text = $"The map '{map}' {cause}. Nothing was applied. {fix} (docs/embed/changing-types.md).";
        return new(LoomErrorCode.ShapeMismatch, string.Concat(text.Select(one => char.IsControl(one) ? '?' : one)));
    }
}
