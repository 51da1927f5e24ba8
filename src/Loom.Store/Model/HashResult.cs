namespace Loom.Store;

/// <summary>Answer to a hash.</summary>
/// <param name="Hash">crc32c as etcd computes it.</param>
/// <param name="CompactRevision">Compacted revision, -1 when never compacted.</param>
/// <param name="Revision">Current revision.</param>
/// <param name="HashRevision">The revision that was hashed.</param>
public sealed record HashResult(uint Hash, Revision CompactRevision, Revision Revision, Revision HashRevision);
