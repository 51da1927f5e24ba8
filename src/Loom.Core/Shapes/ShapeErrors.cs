using System.Reflection;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Creates the errors for a class that does not fit its map. <c>RefactoringTests</c> follows each piece of advice.</summary>
/// <param name="map">The name of the map.</param>
/// <param name="format">The <see cref="ValueShape.Format"/> of the class.</param>
/// <param name="nextVersion">The first version that the map has not used, or null if the class only reads an older one.</param>
internal sealed class ShapeErrors(string map, string format, int? nextVersion)
{
    private string Convert =>
        format == ValueShape.KeyText ? "give the map another name, and copy the records into it"
        : nextVersion is null ? "give ReadVersion a copy of the class as it was, with copies of the classes in it"
        : $"keep the old class, and convert its records with SetVersion({nextVersion}), ReadVersion and KeepWritingVersion, which take LoomSerializer.Json<OldClass>(). An index on a member that this changes cannot be used until all records are rewritten";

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
            "The class of the map has too many members for a shape of 512 KiB. Nothing was applied. Split the class, or set LoomMapOptions.ChecksShape to false."
        );

    public LoomException OtherForm(string path, string stored, string own) =>
        Refuse(
            $"stores {(format == ValueShape.KeyText ? "its keys" : ShapePath.Show(path))} as {stored}, and this process would use {own}",
            $"Undo that change of the type, the converter or the JSON options. Or {Convert}"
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
            $"Add it again if another service uses it, or until each record has its value in the member that replaces it. Only if no one needs its values, {Removal(place, lost)}"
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
        return Refuse(
            $"may store the {(lost.Type is null ? "value" : "derived type")} {lost.Name}, which {NameOf(place)} lacks",
            $"{keep} Only if no record has it any more, {Removal(place, lost)}"
        );
    }

    public LoomException NoDefault(SharedPlace place, MemberShape member) =>
        Refuse(
            $"may have records without {NameOf(place, member)}, and that member has no constant default. They would fail, or get another value at each read",
            $"Give it one, such as `= default`, in its declaration and without `required`. If the constructor sets it, declare the same value. Set a new id or the time where you create the object. A fixed date, or a number that looks like a Unix time, also needs [DefaultValue]. Or {Convert}"
        );

    public LoomException OtherDefault(SharedPlace place, MemberShape member, string stored) =>
        Refuse(
            $"may have records without {NameOf(place, member)}. They are read as {stored}, and this process would read {member.Defaults![0]}",
            $"Keep the default {stored}, and set the new value where you create the object. Or {Convert}"
        );

    public LoomException LacksRequired(SharedPlace place, MemberShape lost) =>
        Refuse(
            $"stores {ShapePath.Member(place.Path, lost.Name)}, which {NameOf(place)} lacks. An earlier class has no default for it, and could not read the records of this one",
            $"If you have removed it, {Removal(place, lost)}"
        );

    private static string NameOf(SharedPlace place) =>
        place.Own.Source is { } type ? TypeFacts.NameOf(type) : "the key";

    private static string NameOf(SharedPlace place, MemberShape member) =>
        $"{NameOf(place)}.{(member.Source?.Name is [not '<', ..] name ? name : member.Name)}";

    private static string Removal(SharedPlace place, MemberShape lost) =>
        $"put [LoomRemoved(\"{lost.Name}\")] on {NameOf(place)}"
        + (
            lost.IsRequired
                ? ". Before that, deploy a release that gives the member a constant default, or old servers and a rollback cannot read new records"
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
