using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Decides whether a class may use records of a stored shape (rule X8).</summary>
/// <remarks>
/// A rollback must never be refused. So each rule objects only to what a class brings, or to what was stored before it first wrote.
/// A class that has passed once then passes whatever later classes add.
/// </remarks>
/// <param name="stored">The stored shape.</param>
/// <param name="own">The shape of the class.</param>
/// <param name="errors">Words the refusals.</param>
/// <param name="use">What the class does with the records.</param>
internal sealed class ShapeRules(ValueShape stored, ValueShape own, ShapeErrors errors, ClassUse use)
{
    /// <summary>The stored names of the members that an index of the class reads. Its definition holds their defaults.</summary>
    public string[] Indexed { get; init; } = [];

    /// <summary>Returns a ShapeMismatch for each thing that the class must change. There are none if it may use the records.</summary>
    public IEnumerable<LoomException> Refusals()
    {
        if (stored.Format != own.Format)
        {
            return [errors.OtherForm("", stored.Format, own.Format)];
        }

        // What is inside a place of another form says nothing more.
        List<SharedPlace> all = new ShapeUnion(stored, own).Shared;
        List<SharedPlace> places = all.FindAll(place => CheckForm(place) is null);
        return
        [
            .. all.Select(CheckForm).OfType<LoomException>(),
            .. CheckLostMembers(places),
            .. CheckRepeatedClasses(places),
            .. places.SelectMany(place =>
                (IEnumerable<LoomException>)
                    [
                        .. CheckMeanings(place, place.Stored.Members, place.Own.Members),
                        .. CheckMeanings(place, place.Stored.Cases, place.Own.Cases),
                        .. CheckCases(place),
                        .. CheckFlags(place),
                        .. CheckDefaults(place),
                    ]
            ),
        ];
    }

    /// <summary>Returns the new members and derived types, to which a stored member may have moved.</summary>
    private static IEnumerable<MemberShape> NewsOf(SharedPlace place) =>
        place.AddedMembers.Concat(place.AddedCases.Where(one => one.Type is not null));

    /// <summary>Returns whether a class has a field or property with the name of a stored member that it does not read.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "No code reads a property that was trimmed.")]
    private static bool StillHas(Type? type, string name) =>
        type is not null
        && StateField
            .Of(type)
            .Select(one => one.BareName)
            .Concat(type.GetProperties().Select(one => one.Name))
            .Contains(name, StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// A class that only lacks members is an older version or a partial reader, and one that only adds some is a newer version.
    /// One that does both may have renamed or moved a member. Only its author knows, and must declare it.
    /// </summary>
    /// <remarks>
    /// An older version lacks only members that are younger than all of its own. Any other gap is a removal, or the second half of
    /// a rename in two releases. Only a partial reader needs no declaration for it.
    /// </remarks>
    private IEnumerable<LoomException> CheckLostMembers(List<SharedPlace> places)
    {
        SharedPlace? grown = places.Find(one => NewsOf(one).Any());
        int youngest = places.SelectMany(one => one.KeptMembers).Max(one => (int?)one.Generation) ?? 0;
        foreach (SharedPlace place in places)
        {
            foreach (MemberShape lost in place.LostMembers)
            {
                if (grown is not null)
                {
                    yield return MaybeRenamed(place, lost, grown);
                }
                else if (lost.Generation <= youngest && StillHas(place.Own.Source, lost.Name))
                {
                    yield return errors.NoLongerRead(place, lost);
                }
                else if (
                    use == ClassUse.Upgrade
                    || (use == ClassUse.Write && lost.Generation < youngest && place.Own.Source is not null)
                )
                {
                    yield return errors.Removed(place, lost);
                }
            }
        }
    }

    private LoomException MaybeRenamed(SharedPlace place, MemberShape lost, SharedPlace grown)
    {
        string form = stored.Types[lost.Type!.Value].Forms[0];
        MemberShape[] candidates =
        [
            .. place.AddedMembers.Where(one => ShapeForms.Holds(own.Types[one.Type!.Value].Forms[0], form)),
        ];
        string added = candidates is [var first, ..]
            ? ShapePath.Member(place.Path, first.Name)
            : ShapePath.Member(grown.Path, NewsOf(grown).First().Name);
        return errors.MaybeRenamed(place, lost, added, candidates);
    }

    /// <summary>A record stores <c>Read | Write</c> as <c>All</c> if the enum has such a name, and would gain each flag that this gains.</summary>
    private IEnumerable<LoomException> CheckFlags(SharedPlace place) =>
        from value in place.Own.Cases ?? []
        join known in place.Stored.Cases ?? [] on value.Name equals known.Name
        where DefaultValues.Differ(known, value)
        select errors.OtherFlags(place, value.Name, known.Default!);

    private LoomException? CheckForm(SharedPlace place)
    {
        string form = place.Own.Forms[0];
        string[] forms = place.Stored.Forms;
        bool isDeclared =
            place.Own.FormerForm is { } former && ShapeForms.MayBecome(former, form) && Reads(former, forms);

        // The name of an enum's value is a text, but not each text is such a name.
        bool readsName =
            use != ClassUse.Write
            && form == nameof(String)
            && Array.TrueForAll(forms, one => one.TrimEnd('?') == ShapeForms.EnumByName);
        if (!Reads(form, forms) && !isDeclared && !readsName)
        {
            return errors.OtherForm(place, Array.FindLast(forms, one => !ShapeForms.Holds(form, one))!);
        }

        // Without its attribute, a class would stop marking values, and read the old ones unchecked.
        if (
            place is { Own.FormerForm: null, Holder.Property: not null }
            && forms.Contains(form)
            && forms.TakeWhile(one => one != form).LastOrDefault(one => !ShapeForms.Holds(form, one)) is { } earlier
        )
        {
            return errors.OtherForm(place, earlier);
        }

        if (place is { Stored.Discriminator: { } before, Own.Discriminator: { } now } && before != now)
        {
            return errors.OtherForm(place.Path, $"an object whose type is in {before}", $"one whose type is in {now}");
        }

        // A class without derived types knows one by the usual name alone, and would read any other as its base type.
        return
            place
                is {
                    Stored: { Discriminator: null, Members: not null },
                    Own.Discriminator: not (null or ShapeForms.UsualDiscriminator)
                }
            ? errors.OtherDiscriminator(place)
            : null;

        // A form that is stored already has passed once, so it is that of a rollback.
        static bool Reads(string form, string[] forms) =>
            forms.Contains(form) || Array.TrueForAll(forms, one => ShapeForms.Holds(form, one));
    }

    /// <summary>Where a number is stored, a name of C# must not move to another number, as when an enum is reordered.</summary>
    private IEnumerable<LoomException> CheckMeanings(SharedPlace place, MemberShape[]? before, MemberShape[]? now)
    {
        ILookup<string, string> numbers = (
            from one in before ?? []
            from meaning in one.Meanings ?? []
            select (Meaning: meaning, one.Name)
        ).ToLookup(one => one.Meaning, one => one.Name);
        return from member in now ?? []
            from meaning in member.Meanings ?? []
            where numbers.Contains(meaning) && !numbers[meaning].Contains(member.Name)
            select errors.Renumbered(place, meaning, numbers[meaning].First(), member.Name);
    }

    /// <summary>An older version lacks only values and derived types that came later, and has none that are new.</summary>
    private IEnumerable<LoomException> CheckCases(SharedPlace place)
    {
        // A reader with a property for the discriminator has said that it tells the derived types apart by itself.
        if (use == ClassUse.Read && place.Own.Members?.Any(one => one.Name == place.Stored.Discriminator) == true)
        {
            return [];
        }

        bool addsCase = place.AddedCases.Any();
        return place.LostCases.Where(one => addsCase || !one.MayBeMissing).Select(lost => errors.LostCase(place, lost));
    }

    /// <summary>Each class must read the same value from a record that lacks a member.</summary>
    private IEnumerable<LoomException> CheckDefaults(SharedPlace place) =>
        from member in place.Stored.Members is null ? [] : place.Own.Members ?? []
        where member.Name != place.Stored.Discriminator
        let refusal = place.StoredAs(member) is { } known
            ? CheckDefault(place, member, known)
            : CheckNewDefault(place, member)
        where refusal is not null
        select refusal;

    /// <summary>A new member needs a default that Loom can be sure of, because each older record gets it permanently.</summary>
    private LoomException? CheckNewDefault(SharedPlace place, MemberShape member) =>
        member switch
        {
            { IsRequired: true } => errors.NoDefault(place, member, stored: null),
            { OwnDefault.Source: DefaultSource.Assumed } => errors.UnknownDefault(place, member),
            { OwnDefault.Source: DefaultSource.Constructor } when Indexed.Contains(member.Name) =>
                errors.IndexedDefault(place, member),
            _ => null,
        };

    private LoomException? CheckDefault(SharedPlace place, MemberShape member, MemberShape known)
    {
        bool keepsStored = KeptDefault.Of(known, member) is { } kept && CanKeep(kept, member);
        if (member.IsRequired && known is { MayBeMissing: true, IsRequired: false } && !keepsStored)
        {
            return errors.NoDefault(place, member, known.Default);
        }

        return (known.MayBeMissing || member.MayBeMissing) && DefaultValues.Differ(known, member) && !keepsStored
            ? errors.OtherDefault(place, member, known.Default!)
            : null;
    }

    /// <summary>
    /// Returns whether a read can put the stored default into a record. It cannot if the class says that such a record means
    /// something else, leaves the member out itself, or has its own default in the definition of an index.
    /// </summary>
    private bool CanKeep(KeptDefault kept, MemberShape member) =>
        !member.MayBeMissing
        && !Indexed.Contains(member.Name)
        && !DeclaredDefaults.IsDeclared(member.Source)
        && member.Source?.IsDefined(typeof(JsonRequiredAttribute), inherit: false) != true
        && !(member.IsRequired && kept.Json.ValueKind == JsonValueKind.Null);

    /// <summary>A class that stands at two places of a record can take only one stored default for each member.</summary>
    private IEnumerable<LoomException> CheckRepeatedClasses(List<SharedPlace> places) =>
        from place in places
        from member in place.Own.Members ?? []
        let known = place.StoredAs(member)
        where member.Property is not null && known is { MayBeMissing: true, Default: not null }
        group (Place: place, Member: member, known.Default) by member.Property into uses
        where uses.DistinctBy(one => one.Default).Count() > 1
        let other = uses.FirstOrDefault(one => DefaultValues.Differ(one.Place.StoredAs(one.Member), one.Member))
        where other.Place is not null
        select errors.OtherDefault(other.Place, other.Member, other.Default);
}

/// <summary>What a class does with the records of a map.</summary>
internal enum ClassUse
{
    Read,
    Write,

    /// <summary>It reads an older version for an upgrade function. A member that it skips is gone with the record's next write.</summary>
    Upgrade,
}
