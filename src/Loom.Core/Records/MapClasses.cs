using Loom.Core.Model;
using Loom.Core.Shapes;

namespace Loom.Core.Records;

/// <summary>A serializer that can describe what it stores. Only Loom's own can.</summary>
internal interface IHasShape
{
    /// <summary>The shape of the values. It is the same object for the same class and options.</summary>
    ValueShape Shape { get; }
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
    /// <summary>Returns an error for each reason why these classes may not use a map with this stored shape.</summary>
    /// <param name="stored">The stored shape.</param>
    /// <param name="map">The name of the map, for the errors.</param>
    /// <param name="writes">Whether the classes want to write, and not only to read.</param>
    public IEnumerable<LoomException> RefusalsBy(MapShape stored, string map, bool writes) =>
        writes && stored.Table is not null ? [Refusals.OfTable(KeyText.Bytes(map))]
        : IsOutdatedBy(stored) ? [ShapeErrors.Outdated(map, stored.WrittenVersion)]
        : [.. RefusalsOfUpgrades(stored, map), .. ToShape().RefusalsBy(stored, map, writes)];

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
