namespace Loom.Core.Shapes;

/// <summary>A place in a record that both the stored shape and the class of this process have.</summary>
internal sealed record SharedPlace(string Path, TypeShape Stored, TypeShape Own)
{
    /// <summary>The members that no class has stored here before.</summary>
    public IEnumerable<MemberShape> AddedMembers => Stored.Members is null ? [] : Except(Own.Members, Stored.Members);

    /// <summary>The stored members that the class has too.</summary>
    public IEnumerable<MemberShape> KeptMembers =>
        (Stored.Members ?? []).IntersectBy((Own.Members ?? []).Select(one => one.Name), one => one.Name);

    public IEnumerable<MemberShape> AddedCases => Except(Own.Cases, Stored.Cases);

    /// <summary>The stored members that the class neither has nor declares as removed.</summary>
    public IEnumerable<MemberShape> LostMembers =>
        Own.Members is null ? [] : Undeclared(Except(Stored.Members, Own.Members));

    public IEnumerable<MemberShape> LostCases => Undeclared(Except(Stored.Cases, Own.Cases));

    private static IEnumerable<MemberShape> Except(MemberShape[]? these, MemberShape[]? others) =>
        (these ?? []).ExceptBy((others ?? []).Select(one => one.Name), one => one.Name);

    private IEnumerable<MemberShape> Undeclared(IEnumerable<MemberShape> lost) =>
        lost.ExceptBy(Own.Source is null ? [] : LoomRemovedAttribute.NamesOf(Own.Source), one => one.Name);
}
