namespace Loom;

/// <summary>Result of a renewal.</summary>
/// <param name="Revision">The current revision when it was applied: a renewal adds none.</param>
/// <param name="Id">The lease's id.</param>
/// <param name="TimeToLive">What it has from now on; zero: there is no such lease, or there is none any more.</param>
public sealed record LeaseRenewal(Revision Revision, long Id, TimeSpan TimeToLive)
{
    /// <summary>The lease lives.</summary>
    public bool Exists => TimeToLive > TimeSpan.Zero;
}
