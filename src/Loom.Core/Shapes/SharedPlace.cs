namespace Loom.Core.Shapes;

/// <summary>A place in a record that both the stored shape and the class of this process have.</summary>
internal sealed record SharedPlace(string Path, TypeShape Stored, TypeShape Own)
{
    /// <summary>The member of this process that holds the place, also inside a collection. It is null for the whole record.</summary>
    public MemberShape? Holder { get; init; }

    /// <summary>The members that no class has stored here before.</summary>
    public IEnumerable<MemberShape> AddedMembers =>
        Stored.Members is null
            ? []
            : Except(Own.Members, Stored.Members).Where(one => one.Name != Stored.Discriminator);

    /// <summary>The stored members that the class has too.</summary>
    public IEnumerable<MemberShape> KeptMembers =>
        (Stored.Members ?? []).IntersectBy((Own.Members ?? []).Select(one => one.Name), one => one.Name);

    public IEnumerable<MemberShape> AddedCases => Except(Own.Cases, Stored.Cases);

    /// <summary>The stored members that the class neither has nor declares as removed.</summary>
    public IEnumerable<MemberShape> LostMembers => Undeclared(LackingMembers);

    /// <summary>The same for the values of an enum and for derived types. A text or a number in the place of an enum lacks none.</summary>
    public IEnumerable<MemberShape> LostCases =>
        Own is { Cases: null, Source: null } ? [] : Undeclared(Except(Stored.Cases, Own.Cases));

    /// <summary>Whether a record can have nothing here that a write of the class would have to keep.</summary>
    public bool KnowsAll =>
        (!Stored.IsOpen || Own.IsOpen)
        && LackingMembers.All(one => Own.Source is { } type && LoomRemovedAttribute.ErasedBy(type).Contains(one.Name))
        && LostCases.All(one => one.Type is null);

    /// <summary>Whether a class that came later has a form or a case here that this class lacks.</summary>
    public bool HasNewerValues =>
        LostCases.Any()
        || Stored.Forms.SkipWhile(one => one != Own.Forms[0]).Any(later => !ShapeForms.Holds(Own.Forms[0], later));

    /// <summary>The stored members that the class lacks, including those that it declares as removed.</summary>
    public IEnumerable<MemberShape> LackingMembers => Own.Members is null ? [] : Except(Stored.Members, Own.Members);

    /// <summary>Returns the stored member with the name of one of the class, or null if that is new.</summary>
    public MemberShape? StoredAs(MemberShape own) => Array.Find(Stored.Members ?? [], one => one.Name == own.Name);

    private static IEnumerable<MemberShape> Except(MemberShape[]? these, MemberShape[]? others) =>
        (these ?? []).ExceptBy((others ?? []).Select(one => one.Name), one => one.Name);

    private IEnumerable<MemberShape> Undeclared(IEnumerable<MemberShape> lost) =>
        lost.ExceptBy(Own.Source is null ? [] : LoomRemovedAttribute.NamesOf(Own.Source), one => one.Name);
}
