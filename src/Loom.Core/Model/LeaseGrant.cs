namespace Loom;

/// <summary>Result of a grant.</summary>
/// <param name="Revision">The current revision: a grant adds none.</param>
/// <param name="Id">The lease's id.</param>
/// <param name="TimeToLive">What was granted, in whole seconds: at least what was asked for.</param>
public sealed record LeaseGrant(Revision Revision, long Id, TimeSpan TimeToLive);
