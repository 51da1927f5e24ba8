using Loom.Core.Model;

namespace Loom.Core.Shapes;

/// <summary>
/// Walks a stored shape and that of a class side by side, and builds the shape that the map has once this class has written too.
/// Whether it may do so is for <see cref="ShapeRules"/> to say.
/// </summary>
/// <remarks>
/// Types are matched by their place in the record, so a class may be renamed or split in two. Each pair of types is visited once,
/// which ends a type that holds itself. Nothing is ever removed, because an old record may still have it.
/// </remarks>
internal sealed class ShapeUnion
{
    /// <summary>The max number of pairs. No more would fit into <see cref="StoredShape.MaxBytes"/>.</summary>
    private const int MaxTypes = StoredShape.MaxBytes / 16;

    private readonly Dictionary<(int? Stored, int? Own), int> positions = [];
    private readonly Queue<(TypeShape? Stored, TypeShape? Own, string Path, MemberShape? Holder)> open = [];
    private readonly TypeShape[] storedTypes;
    private readonly TypeShape[] ownTypes;
    private readonly int generation;

    public ShapeUnion(ValueShape? stored, ValueShape own)
    {
        storedTypes = stored?.Types ?? [];
        ownTypes = own.Types;
        generation = 1 + (storedTypes.SelectMany(one => one.Members ?? []).Max(one => (int?)one.Generation) ?? -1);
        List<TypeShape> types = [];
        _ = Visit(stored is null ? null : 0, 0, "", holder: null);
        while (open.TryDequeue(out (TypeShape? Stored, TypeShape? Own, string Path, MemberShape? Holder) next))
        {
            types.Add(Unite(next.Stored, next.Own, next.Path, next.Holder));
        }

        Result = new(own.Format, [.. types]);
    }

    public ValueShape Result { get; }

    /// <summary>Whether the result says anything that the stored shape does not.</summary>
    public bool HasNews { get; private set; }

    /// <summary>The places that both shapes have, from the outside in.</summary>
    public List<SharedPlace> Shared { get; } = [];

    /// <summary>Returns the position that the union of two types gets, and queues them if they are a new pair.</summary>
    private int? Visit(int? stored, int? own, string path, MemberShape? holder)
    {
        if (stored is null && own is null)
        {
            return null;
        }

        if (positions.TryAdd((stored, own), positions.Count))
        {
            open.Enqueue(
                (
                    stored is null ? null : storedTypes[stored.Value],
                    own is null ? null : ownTypes[own.Value],
                    path,
                    holder
                )
            );
        }
        else if (stored is { } before && own is { } now)
        {
            AddRepetition(new(path, storedTypes[before], ownTypes[now]) { Holder = holder });
        }

        return positions.Count <= MaxTypes ? positions[(stored, own)] : throw ShapeErrors.TooLarge();
    }

    /// <summary>
    /// Lists a further place of a pair whose forms differ. Two properties may have made the same change of type, and each needs its
    /// own line of advice.
    /// </summary>
    private void AddRepetition(SharedPlace place)
    {
        bool takesAny = place.Stored.Forms is [ShapeForms.Any] || place.Own.Forms is [ShapeForms.Any];
        if (!takesAny && !place.Stored.Forms.Contains(place.Own.Forms[0]))
        {
            Shared.Add(place);
        }
    }

    private TypeShape Unite(TypeShape? stored, TypeShape? own, string path, MemberShape? holder)
    {
        bool isOpen = stored?.IsOpen == true || own?.IsOpen == true;
        HasNews |= isOpen && stored?.IsOpen != true;

        // A type that takes any JSON says nothing about its place, so the other one counts alone.
        if (stored is not null && own?.Forms is [ShapeForms.Any])
        {
            own = null;
        }
        else if (own is not null && stored?.Forms is [ShapeForms.Any])
        {
            stored = null;
        }

        bool isShared = stored is not null && own is not null;
        SharedPlace? place = isShared ? new(path, stored!, own!) { Holder = holder } : null;
        if (place is not null)
        {
            Shared.Add(place);
        }

        // A writer that lacks such a member gets an error for each object without it, so no record will ever lack it.
        MemberShape[] required = [.. place?.LostMembers.Where(one => one.IsRequired) ?? []];
        bool bothHaveMembers = stored?.Members is not null && own?.Members is not null;

        // The release with the former type may have written nothing, and must still be able to come back.
        string[]? before = stored?.Forms ?? (own?.FormerForm is { } former ? [former] : null);
        return new(Unite(before, own?.Forms)!)
        {
            Key = Visit(stored?.Key, own?.Key, ShapePath.Key(path), holder: null),
            Element = Visit(stored?.Element, own?.Element, ShapePath.Element(path), holder),
            Members = Unite(
                stored?.Members,
                own?.Members,
                name => bothHaveMembers && !Array.Exists(required, one => one.Name == name),
                name => ShapePath.Member(path, name)
            ),
            Cases = Unite(stored?.Cases, own?.Cases, _ => isShared, name => ShapePath.Case(path, name)),
            Discriminator = stored?.Discriminator ?? own?.Discriminator,
            IsOpen = isOpen,
        };
    }

    private MemberShape[]? Unite(
        MemberShape[]? stored,
        MemberShape[]? own,
        Func<string, bool> isShared,
        Func<string, string> pathOf
    )
    {
        if (stored is null && own is null)
        {
            return null;
        }

        ILookup<string, MemberShape> before = (stored ?? []).ToLookup(one => one.Name);
        ILookup<string, MemberShape> now = (own ?? []).ToLookup(one => one.Name);
        return
        [
            .. from name in before.Concat(now).Select(one => one.Key).Distinct()
            select Unite(before[name].FirstOrDefault(), now[name].FirstOrDefault(), isShared(name), pathOf(name)),
        ];
    }

    private MemberShape Unite(MemberShape? stored, MemberShape? own, bool isShared, string path)
    {
        // Records depend on a default if they are older than the member, or if their writer leaves it out.
        bool usesDefault = own is not null && (own.MayBeMissing || (isShared && stored is null));

        // A class takes the stored default once records depend on it (KeptDefault). A table of EF Core has its own rules for that.
        bool keepsDefault = stored is { MayBeMissing: true } && own is { Property: not null };
        MemberShape union = (stored ?? new(own!.Name) { Generation = generation }) with
        {
            IsRequired = stored?.IsRequired == true || own?.IsRequired == true,
            MayBeMissing = stored?.MayBeMissing == true || usesDefault || (isShared && own is null),

            // While no record lacks the member, a class may change its default, and the last writer's counts.
            Default =
                !keepsDefault && DefaultValues.Differ(stored, own) ? own!.Default : stored?.Default ?? own?.Default,
        };
        HasNews |= union != stored;
        return union with
        {
            Type = Visit(stored?.Type, own?.Type, path, own),
            Meanings = Unite(stored?.Meanings, own?.Meanings),
        };
    }

    private string[]? Unite(string[]? stored, string[]? own)
    {
        string[] added = [.. (own ?? []).Except(stored ?? [])];
        HasNews |= added.Length > 0;
        return added.Length == 0 ? stored : [.. stored ?? [], .. added];
    }
}
