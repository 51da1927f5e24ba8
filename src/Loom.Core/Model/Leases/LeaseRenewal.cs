using System.Diagnostics.CodeAnalysis;

namespace Loom;

/// <summary>The outcome of renewing a lease.</summary>
public sealed record LeaseRenewal
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public LeaseRenewal() { }

    [SetsRequiredMembers]
    internal LeaseRenewal(Revision revision, LeaseId id, TimeSpan timeToLive)
    {
        Revision = revision;
        Id = id;
        TimeToLive = timeToLive;
    }

    /// <summary>The revision of the store at the renewal. A renewal adds no revision.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The lease.</summary>
    public required LeaseId Id { get; init; }

    /// <summary>The time that the lease has from now on, or zero if it does not exist.</summary>
    public required TimeSpan TimeToLive { get; init; }

    /// <summary>Whether the lease was renewed. If not, it had ended before, and its keys are gone.</summary>
    public bool Exists => TimeToLive > TimeSpan.Zero;
}
