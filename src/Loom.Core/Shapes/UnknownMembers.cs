using System.Text.Json;

namespace Loom.Core.Shapes;

/// <summary>What the stored shape of a map says about the members that the classes of this process lack. It is immutable.</summary>
internal sealed class UnknownMembers
{
    // A class may stand at several places of a record, whose stored members differ.
    private readonly ILookup<Type, MemberShape> lacking;

    /// <param name="places">The places that the stored shape and the classes share.</param>
    /// <param name="isListed">Whether the shape lists all that the records may have.</param>
    public UnknownMembers(IReadOnlyList<SharedPlace> places, bool isListed = true)
    {
        lacking = (
            from place in places
            where place.Own.Source is not null
            from member in place.LostMembers
            select (Type: place.Own.Source!, Member: member)
        ).ToLookup(one => one.Type, one => one.Member);
        IsEmpty = isListed && places.All(place => place.KnowsAll);
        HasOpenClass = places.Any(place => place.Own.IsOpen && place.LostMembers.Any());
        HasNewerValues = places.Any(place => place.HasNewerValues);
        HasRequired = lacking.Any(type => type.Any(IsRequired));
    }

    /// <summary>The result without a stored shape to go by, as for a plain key. Any member may then be unknown.</summary>
    public static UnknownMembers NotListed { get; } = new([], isListed: false);

    /// <summary>Whether the classes know all that a record may have, so that a put need not read the old record.</summary>
    public bool IsEmpty { get; }

    /// <summary>Whether the shape lists a member that the classes lack.</summary>
    public bool LacksMembers => lacking.Count > 0;

    /// <summary>Whether the classes lack a member without which other classes cannot read an object.</summary>
    public bool HasRequired { get; }

    /// <summary>Whether a class with <c>[JsonExtensionData]</c> lacks a member, which a new object of it would not bring along.</summary>
    public bool HasOpenClass { get; }

    /// <summary>Whether another class may store values that these cannot read: of a wider type, a new derived type, or an enum.</summary>
    public bool HasNewerValues { get; }

    /// <summary>Returns whether another class has a member with this name, which this class lacks.</summary>
    public bool Lists(Type type, string name) => lacking[type].Any(one => one.Name == name);

    /// <summary>Returns whether a value is the default of an unknown member, so that leaving it out changes nothing.</summary>
    public bool IsDefault(Type type, string name, JsonElement value)
    {
        MemberShape[] members = [.. lacking[type].Where(one => one.Name == name)];
        return members.Length > 0
            && Array.TrueForAll(members, one => !one.IsRequired && DefaultValues.IsSame(one.Default, value));
    }

    /// <summary>Returns the stored names of the unknown members that each object of a class must have.</summary>
    public IEnumerable<string> RequiredOf(Type type) => lacking[type].Where(IsRequired).Select(one => one.Name);

    private static bool IsRequired(MemberShape member) => member is { IsRequired: true, MayBeMissing: false };
}
