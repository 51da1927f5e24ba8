namespace Loom.Administration;

/// <summary>
/// Shows what happened in the cluster, and who changed what. Get it from
/// <see cref="ILoomReplica.Diagnostics"/>.
/// </summary>
/// <remarks>Only Loom implements this interface. In tests, use the package Loom.Testing.</remarks>
public interface ILoomDiagnostics
{
    /// <summary>
    /// Returns the notable events of all members, the oldest first: elections, lost members, snapshots, alarms, starts,
    /// stops, warnings and errors. Each member keeps up to 1,000, also over a restart. The call needs no quorum, and
    /// leaves out a member that does not respond within two seconds. A store of Loom.Testing has no events.
    /// </summary>
    /// <param name="since">Earlier events are left out. Each member compares this time with its own clock.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">PermissionDenied: authentication is enabled, and the caller is not
    /// root.</exception>
    Task<IReadOnlyList<LoomEvent>> GetEventsAsync(DateTimeOffset since, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads the audit feed of this member, which says who changed what: one record for each committed change, in the
    /// order of the commits. Where the member may lack changes, a record with <see cref="AuditRecord.IsGap"/> says so.
    /// To resume later on any member, pass the last <see cref="AuditRecord.Cursor"/> as
    /// <see cref="AuditQuery.AfterCursor"/>.
    /// </summary>
    /// <param name="query">Which records to read. By default these are all that this member keeps.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <exception cref="LoomException">Thrown during the enumeration. InvalidRequest:
    /// <see cref="LoomOptions.AuditRetentionBytes"/> is 0, or the cursor is not valid. PermissionDenied: authentication
    /// is enabled, and the caller is not root. NoQuorum: see <see cref="AuditQuery.LocalOnly"/>. Stopped or
    /// MemberFailed: resume on another member.</exception>
    IAsyncEnumerable<AuditRecord> ReadAuditAsync(
        AuditQuery? query = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Returns the slowest recent writes of all members, with the cause of each, as <c>loom why</c> does. Each member
    /// keeps its five slowest writes of each minute for an hour, in memory. The call needs no quorum, and waits at most
    /// three seconds for a member. Once authentication is enabled, only root sees the keys.
    /// </summary>
    /// <param name="count">The max number of writes to return, from 1 to 100.</param>
    /// <param name="within">How far to look back. The default and the maximum is one hour.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">AuthenticationRequired or InvalidToken: the caller is not a known user.
    /// NotInitialized: this replica has no data yet.</exception>
    internal Task<SlowWrites> GetSlowestWritesAsync(
        int count = 10,
        TimeSpan? within = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>No other assembly can implement this member, so Loom can add members to the interface.</summary>
    internal void OnlyLoomImplementsThis();
}
