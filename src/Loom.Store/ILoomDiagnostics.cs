namespace Loom.Administration;

/// <summary>What happened in the cluster: its events, who changed what, and where the time of writes went.</summary>
/// <remarks>Later versions may add members to this interface.</remarks>
public interface ILoomDiagnostics
{
    /// <summary>
    /// The notable events of all members, the oldest first: elections, lost members, snapshots, alarms, starts, stops,
    /// warnings and errors. Each member keeps up to 1,000, also over a restart. The call needs no quorum. The events of a
    /// member that does not respond within two seconds are missing. A store of Loom.Testing has no events.
    /// </summary>
    /// <param name="since">Earlier events are left out. Each member compares it with its own clock.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">PermissionDenied: users are enabled, and the caller is not root.</exception>
    Task<IReadOnlyList<LoomEvent>> EventsAsync(DateTimeOffset since, CancellationToken cancellationToken = default);

    /// <summary>
    /// Who changed what: one record for each committed change, in the order of the commits, from the audit feed of this
    /// member. Where the member may lack changes, a record with <see cref="AuditRecord.IsGap"/> says so. To go on later,
    /// on any member, pass the last <see cref="AuditRecord.Cursor"/> as <see cref="AuditQuery.After"/>.
    /// </summary>
    /// <param name="query">Default null: all that this member keeps.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <exception cref="LoomException">
    /// While reading. InvalidRequest: <see cref="LoomOptions.AuditRetentionBytes"/> is 0, or the cursor is not valid.
    /// PermissionDenied: users are enabled, and the caller is not root, or no longer. NoQuorum: see
    /// <see cref="AuditQuery.Local"/>. Stopped or Failed: go on at another member.
    /// </exception>
    IAsyncEnumerable<AuditRecord> AuditAsync(AuditQuery? query = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Records the writes that the calling code makes on this member, until the result is disposed of. That includes the
    /// methods that it awaits and the tasks that it starts. The writes do not wait for their reports.
    /// The stores of Loom.Testing record nothing.
    /// </summary>
    /// <example>
    /// <code>
    /// using WriteRecorder recorder = store.Diagnostics.RecordWrites();
    /// await store.PutAsync(key, value);
    /// WriteReport report = (await recorder.ReportsAsync()).Single();
    /// </code>
    /// </example>
    WriteRecorder RecordWrites();

    /// <summary>
    /// The slowest writes of all members, the slowest first. Each member keeps its five slowest writes of each minute for
    /// an hour, in memory. The call needs no quorum, and waits at most three seconds for a member.
    /// When users are enabled, only root gets the keys.
    /// </summary>
    /// <param name="count">How many writes at most: 1 to 100.</param>
    /// <param name="within">How far to look back: more than zero, and at most the default of one hour.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">AuthenticationRequired, InvalidToken, NotInitialized.</exception>
    Task<SlowWrites> SlowestWritesAsync(
        int count = 10,
        TimeSpan? within = null,
        CancellationToken cancellationToken = default
    );
}
