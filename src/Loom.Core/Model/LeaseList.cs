namespace Loom;

/// <summary>All leases.</summary>
/// <param name="Revision">The current revision.</param>
/// <param name="Ids">Their ids, the one due next first.</param>
public sealed record LeaseList(Revision Revision, IReadOnlyList<long> Ids);
