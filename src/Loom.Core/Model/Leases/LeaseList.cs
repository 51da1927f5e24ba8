using System.Diagnostics.CodeAnalysis;

namespace Loom;

/// <summary>The ids of all leases of the store.</summary>
public sealed record LeaseList
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public LeaseList() { }

    [SetsRequiredMembers]
    internal LeaseList(Revision revision, IReadOnlyList<LeaseId> ids)
    {
        Revision = revision;
        Ids = ids;
    }

    /// <summary>The revision of the store at the read.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The ids, beginning with the lease that expires next.</summary>
    public required IReadOnlyList<LeaseId> Ids { get; init; }
}
