using Loom.Core.Model;
using Loom.Core.Shapes;

namespace Loom.Core.Records;

/// <summary>A serializer that can describe what it stores. Only Loom's own can.</summary>
internal interface IHasShape
{
    /// <summary>The shape of the values. It is the same object for the same class and options.</summary>
    ValueShape Shape { get; }

    /// <summary>The members of the values, or null if they are no JSON or have none.</summary>
    JsonMemberNames? Names => null;
}

/// <summary>The class that reads an older version. They form a linked list, because that is compared by value.</summary>
internal sealed record ReadClass(int Version, ValueShape? Records, ReadClass? Next)
{
    public ReadClass? Find(int version) => version == Version ? this : Next?.Find(version);
}

/// <summary>What one map object reads and writes. Map objects for which this is equal need only one check in a process.</summary>
/// <param name="Key">The type of the keys.</param>
/// <param name="Version">The version of the map.</param>
/// <param name="Records">The shape of that version, or null if Loom does not know the serializer.</param>
/// <param name="OlderVersion">The version of <c>KeepWritingVersion</c>, if there is one.</param>
/// <param name="OlderRecords">The shape of that version.</param>
/// <param name="Upgrades">The classes of <c>ReadVersion</c>.</param>
internal sealed record MapClasses(
    Type Key,
    int Version,
    ValueShape? Records,
    int? OlderVersion,
    ValueShape? OlderRecords,
    ReadClass? Upgrades
)
{
    /// <summary>The ids of the map object's indexes, in lines, so that they are compared by value.</summary>
    public string IndexIds { get; init; } = "";

    /// <summary>The stored names of the members that those indexes read, in lines.</summary>
    public string IndexedMembers { get; init; } = "";

    /// <summary>Returns an error for each reason why these classes may not use a map with this stored shape.</summary>
    /// <param name="stored">The stored shape.</param>
    /// <param name="map">The name of the map, for the errors.</param>
    /// <param name="writes">Whether the classes want to write, and not only to read.</param>
    public IEnumerable<LoomException> RefusalsBy(MapShape stored, string map, bool writes) =>
        writes && stored.Table is not null ? [Refusals.OfTable(KeyText.Bytes(map))]
        : IsOutdatedBy(stored) ? [ShapeErrors.Outdated(map, stored.WrittenVersion)]
        :
        [
            .. RefusalsOfUpgrades(stored, map),
            .. ToShape().RefusalsBy(stored, map, writes, IndexedMembers.Split('\n')),
        ];

    /// <summary>Returns the stored names of the members that some older version does not have in the same place.</summary>
    public IEnumerable<string> MembersOfUpgrades()
    {
        List<string> names = [];
        for (ReadClass? older = Upgrades; older is not null; older = older.Next)
        {
            names.AddRange(MembersMissingFrom(older.Records));
        }

        return names;
    }

    /// <summary>Returns the defaults that the classes must take from a stored shape, for each version that they read.</summary>
    public KeptDefaults DefaultsIn(MapShape stored) =>
        new(
            from version in stored.Versions
            let own = version.Key == Version ? Records : Upgrades?.Find(version.Key)?.Records
            where own?.Format == version.Value.Format
            from kept in KeptDefault.AllOf(version.Value, own)
            select (version.Key, kept)
        );

    /// <summary>
    /// Returns whether a stored index belongs to a server of an older version, and would silently miss the records that these
    /// classes write, because it reads a member that they no longer have.
    /// </summary>
    public bool Blinds(StoredIndex index, MapShape stored) =>
        index.VerifiedVersion < Version
        && !IndexIds.Split('\n').Contains(index.Id)
        && MovedMembers(stored).Any(name => index.Definition.Selector.Has(term => term.Name == name));

    /// <summary>Returns the stored names of the members of older versions that the records which these classes write lack.</summary>
    public IEnumerable<string> MovedMembers(MapShape stored) =>
        from version in stored.Versions
        where version.Key < Version && OlderVersion is null && Records is not null
        from place in new ShapeUnion(version.Value, Records!).Shared
        from member in place.LackingMembers
        select member.Name;

    public MapShape ToShape()
    {
        SortedDictionary<int, ValueShape> versions = [];
        if (Records is not null)
        {
            versions[Version] = Records;
        }

        if (OlderRecords is not null)
        {
            versions[OlderVersion!.Value] = OlderRecords;
        }

        return new(KeyShapes.Of(Key), versions) { WrittenVersion = OlderVersion ?? Version };
    }

    /// <summary>Each older version that was ever written needs a class that reads it whole.</summary>
    private IEnumerable<LoomException> RefusalsOfUpgrades(MapShape stored, string map) =>
        stored
            .Versions.Where(one => one.Key < Version && one.Key <= stored.WrittenVersion)
            .SelectMany(one =>
                Upgrades?.Find(one.Key) switch
                {
                    null => [ShapeErrors.NoUpgrade(map, one.Key)],
                    { Records: { } own } => new ShapeRules(
                        one.Value,
                        own,
                        new(map, own.Format, nextVersion: null),
                        ClassUse.Upgrade
                    ).Refusals(),
                    _ => [],
                }
            );

    /// <summary>
    /// Returns whether this is a rollback behind a version that has moved members. An index on one of them would silently lack the
    /// newer records, and accept their unique values again.
    /// </summary>
    private bool IsOutdatedBy(MapShape stored) =>
        stored.WrittenVersion > Version
        && MembersMissingFrom(stored.Versions.GetValueOrDefault(stored.WrittenVersion)).Any();

    private IEnumerable<string> MembersMissingFrom(ValueShape? other) =>
        Records is null
            ? []
            : new ShapeUnion(other, Records).Shared.SelectMany(place => place.AddedMembers).Select(one => one.Name);
}
