using System.Diagnostics.CodeAnalysis;

namespace Loom;

/// <summary>A lease that was just created.</summary>
public sealed record LeaseGrant
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public LeaseGrant() { }

    [SetsRequiredMembers]
    internal LeaseGrant(Revision revision, LeaseId id, TimeSpan timeToLive)
    {
        Revision = revision;
        Id = id;
        TimeToLive = timeToLive;
    }

    /// <summary>The revision of the store at the grant. A grant adds no revision.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The id to pass to a put, and to renew or revoke the lease with.</summary>
    public required LeaseId Id { get; init; }

    /// <summary>The time that was granted, in whole seconds. It is at least what was asked for.</summary>
    public required TimeSpan TimeToLive { get; init; }
}
