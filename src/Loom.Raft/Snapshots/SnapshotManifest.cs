using Loom.Raft.Model;

namespace Loom.Raft.Snapshots;

/// <summary>
/// The description of a snapshot, which is sent before its chunks. The receiver needs it to check the snapshot, to
/// resume the transfer, and to restart its log at the snapshot's index (rule S3).
/// </summary>
/// <param name="Id">A random number that the source draws for each capture. A request to resume names it, so that
/// chunks of two captures never mix.</param>
/// <param name="ClusterId">The id of the source's cluster. A receiver refuses a snapshot of another cluster.</param>
/// <param name="Source">The member that captured the snapshot.</param>
/// <param name="SourceTerm">The source's term at the capture. Everything in the snapshot was committed in this term or
/// an earlier one. A receiver with a lower term enters this term first, so that each leader that it then follows has
/// all of these entries (Raft's leader completeness).</param>
/// <param name="At">The index and term of the last entry in the snapshot, and Raft's own section of the state: the
/// sessions, the apply hash and the cluster time.</param>
/// <param name="Configuration">The configuration in force at that index, and the index of its entry.</param>
/// <param name="Header">The application's own description of the state (<see cref="IStateSnapshot.Header"/>).</param>
internal sealed record SnapshotManifest(
    ulong Id,
    ulong ClusterId,
    MemberId Source,
    long SourceTerm,
    StatePosition At,
    ConfigurationAt Configuration,
    ReadOnlyMemory<byte> Header
)
{
    /// <summary>
    /// Returns whether the snapshot's cluster had this token, which shows in member ids that are derived from it. It
    /// also returns false if every member was added later, with a random id.
    /// </summary>
    public bool HasToken(string token) =>
        Configuration.Configuration.Members.Any(m =>
            m.Id == InitialConfiguration.IdOf(token, m.Name)
            || m.Id == InitialConfiguration.RejoinIdOf(token, m.Name, m.Incarnation)
        );
}
