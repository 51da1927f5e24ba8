using System.Diagnostics.CodeAnalysis;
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
/// <param name="writes">Whether the class is about to write.</param>
internal sealed class ShapeRules(ValueShape stored, ValueShape own, ShapeErrors errors, bool writes)
{
    /// <exception cref="LoomException">ShapeMismatch, for the first rule that the class breaks.</exception>
    public void Check(List<SharedPlace> places)
    {
        if (stored.Format != own.Format)
        {
            throw errors.OtherForm("", stored.Format, own.Format);
        }

        places.ForEach(RequireSameForm);
        RequireNoRename(places);
        RequireNoRemoval(places);
        foreach (SharedPlace place in places)
        {
            RequireSameMeanings(place, place.Stored.Members, place.Own.Members);
            RequireSameMeanings(place, place.Stored.Cases, place.Own.Cases);
            RequireCases(place);
            RequireSameFlags(place);
            RequireDefaults(place);
        }
    }

    /// <summary>Checks the class of an upgrade function. A member that it skips is gone with the record's next write.</summary>
    public void CheckWhole()
    {
        List<SharedPlace> places = new ShapeUnion(stored, own).Shared;
        Check(places);
        if (places.Find(one => one.LostMembers.Any()) is { } place)
        {
            throw errors.Removed(place, place.LostMembers.First());
        }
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
    /// An older version lacks only members that are younger than all of its own. Any other gap is a removal, or the second half of
    /// a rename in two releases. Only a partial reader needs no declaration for it.
    /// </summary>
    private void RequireNoRemoval(List<SharedPlace> places)
    {
        int youngest = places.SelectMany(one => one.KeptMembers).Max(one => (int?)one.Generation) ?? 0;
        foreach (SharedPlace place in places.Where(one => one.Own.Source is not null))
        {
            foreach (MemberShape lost in place.LostMembers)
            {
                if (lost.Generation <= youngest && StillHas(place.Own.Source, lost.Name))
                {
                    throw errors.NoLongerRead(place, lost);
                }

                if (lost.Generation < youngest && writes)
                {
                    throw errors.Removed(place, lost);
                }
            }
        }
    }

    /// <summary>A record stores <c>Read | Write</c> as <c>All</c> if the enum has such a name, and would gain each flag that this gains.</summary>
    private void RequireSameFlags(SharedPlace place)
    {
        foreach (MemberShape value in (place.Own.Cases ?? []).Where(one => one.Defaults is not null))
        {
            string[]? flags = Array.Find(place.Stored.Cases ?? [], one => one.Name == value.Name)?.Defaults;
            if (DefaultValues.IsNew(flags, value.Defaults))
            {
                throw errors.OtherFlags(place, value.Name, flags![0]);
            }
        }
    }

    private void RequireSameForm(SharedPlace place)
    {
        string form = place.Own.Forms[0];
        if (
            !place.Stored.Forms.Contains(form)
            && Array.Find(place.Stored.Forms, one => !ShapeForms.Holds(form, one)) is { } other
        )
        {
            throw errors.OtherForm(place.Path, other, form);
        }

        if (place is { Stored.Discriminator: { } before, Own.Discriminator: { } now } && before != now)
        {
            throw errors.OtherForm(place.Path, $"an object whose type is in {before}", $"one whose type is in {now}");
        }
    }

    /// <summary>
    /// A class that only lacks members is an older version or a partial reader, and one that only adds some is a newer version.
    /// One that does both may have renamed or moved a member. Only its author knows, and must declare it.
    /// </summary>
    private void RequireNoRename(List<SharedPlace> places)
    {
        if (
            places.Find(one => NewsOf(one).Any()) is not { } grown
            || places.Find(one => one.LostMembers.Any()) is not { } place
        )
        {
            return;
        }

        MemberShape lost = place.LostMembers.First();
        string form = stored.Types[lost.Type!.Value].Forms[0];
        MemberShape[] candidates =
        [
            .. place.AddedMembers.Where(one => ShapeForms.Holds(own.Types[one.Type!.Value].Forms[0], form)),
        ];
        string added = candidates is [var first, ..]
            ? ShapePath.Member(place.Path, first.Name)
            : ShapePath.Member(grown.Path, NewsOf(grown).First().Name);
        throw errors.MaybeRenamed(place, lost, added, candidates);
    }

    /// <summary>Where a number is stored, a name of C# must not move to another number, as when an enum is reordered.</summary>
    private void RequireSameMeanings(SharedPlace place, MemberShape[]? before, MemberShape[]? now)
    {
        ILookup<string, string> numbers = (
            from one in before ?? []
            from meaning in one.Meanings ?? []
            select (Meaning: meaning, one.Name)
        ).ToLookup(one => one.Meaning, one => one.Name);
        foreach (MemberShape member in now ?? [])
        {
            if (
                Array.Find(member.Meanings ?? [], one =>
                    numbers.Contains(one) && !numbers[one].Contains(member.Name)
                ) is
                { } moved
            )
            {
                throw errors.Renumbered(place, moved, numbers[moved].First(), member.Name);
            }
        }
    }

    /// <summary>An older version lacks only values and derived types that came later, and has none that are new.</summary>
    private void RequireCases(SharedPlace place)
    {
        // A class without derived types reads the members that it has from any of them.
        bool readsBase = !writes && place.Own is { Members: not null, Cases: null };
        bool addsCase = place.AddedCases.Any();
        if (!readsBase && place.LostCases.FirstOrDefault(one => addsCase || !one.MayBeMissing) is { } lost)
        {
            throw errors.LostCase(place, lost);
        }
    }

    /// <summary>Each class must read the same value from a record that lacks a member.</summary>
    private void RequireDefaults(SharedPlace place)
    {
        if (place is not { Stored.Members: { } before, Own.Members: { } now })
        {
            return;
        }

        foreach (MemberShape member in now)
        {
            MemberShape? known = Array.Find(before, one => one.Name == member.Name);
            if (member.IsRequired && known is null or { MayBeMissing: true, IsRequired: false })
            {
                throw errors.NoDefault(place, member);
            }

            if (
                (known?.MayBeMissing == true || member.MayBeMissing)
                && DefaultValues.IsNew(known?.Defaults, member.Defaults)
            )
            {
                throw errors.OtherDefault(place, member, known!.Defaults![^1]);
            }
        }

        if (
            writes
            && place.LostMembers.FirstOrDefault(one => one is { IsRequired: true, MayBeMissing: false }) is { } needed
        )
        {
            throw errors.LacksRequired(place, needed);
        }
    }
}
