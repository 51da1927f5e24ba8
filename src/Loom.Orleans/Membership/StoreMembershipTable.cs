using System.Globalization;
using System.Text;
using Orleans.Configuration;
using static Loom.LowLevel.Conditions;

namespace Loom.Orleans.Membership;

/// <summary>
/// Implements Orleans' membership table. A change writes a row and the table's version in one transaction, if both are
/// still as they were read (optimistic concurrency). So a change whose outcome was unknown cannot be applied again when
/// Orleans retries it.
/// </summary>
internal sealed class StoreMembershipTable(ILoomStore store, LoomClusteringOptions options, ClusterOptions cluster)
    : IMembershipTable
{
    private readonly TableKeys keys = new(options.Prefix, cluster.ServiceId, cluster.ClusterId);

    /// <summary>
    /// Waits until the store has a quorum. Nothing needs to be written, because a table without keys has the version 0.
    /// </summary>
    public Task InitializeMembershipTableAsync(
        bool tryInitTableVersion,
        CancellationToken cancellationToken = default
    ) => Quorum.WaitAsync(store, options.StartTimeout, cancellationToken);

    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken = default) =>
        TableOf(
            (
                await store
                    .RangeAsync(new RangeQuery(keys.All), ReadConsistency.Linearizable, cancellationToken)
                    .ConfigureAwait(false)
            ).KeyValues
        );

    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken = default)
    {
        TransactionResult read = await store
            .TransactAsync(
                t =>
                    t.AddRead(KeyRange.Single(keys.Version))
                        .AddRead(KeyRange.Single(keys.Row(key)))
                        .AddRead(KeyRange.Single(keys.Heartbeat(key))),
                cancellationToken
            )
            .ConfigureAwait(false);
        return TableOf([.. read.Results.Cast<RangeResult>().SelectMany(range => range.KeyValues)]);
    }

    public Task<bool> InsertRowAsync(
        MembershipEntry entry,
        TableVersion tableVersion,
        CancellationToken cancellationToken = default
    ) => WriteAsync(entry, 0, tableVersion, cancellationToken);

    public Task<bool> UpdateRowAsync(
        MembershipEntry entry,
        string etag,
        TableVersion tableVersion,
        CancellationToken cancellationToken = default
    ) =>
        OrleansKeys.RevisionOf(etag) is > 0 and long revision
            ? WriteAsync(entry, revision, tableVersion, cancellationToken)
            : Task.FromResult(false);

    /// <summary>
    /// Writes a silo's heartbeat, but only while its row exists, so that a deleted silo leaves no heartbeat behind.
    /// </summary>
    public async Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken = default) =>
        await store
            .TransactAsync(
                t =>
                    t.When(Exists(keys.Row(entry.SiloAddress)))
                        .Put(keys.Heartbeat(entry.SiloAddress), SiloRow.EncodeHeartbeat(entry.IAmAliveTime)),
                cancellationToken
            )
            .ConfigureAwait(false);

    public async Task CleanupDefunctSiloEntriesAsync(
        DateTimeOffset beforeDate,
        CancellationToken cancellationToken = default
    )
    {
        MembershipTableData table = await ReadAllAsync(cancellationToken).ConfigureAwait(false);
        foreach ((MembershipEntry entry, string tag) in table.Members)
        {
            DateTime[] updates =
            [
                entry.StartTime,
                entry.IAmAliveTime,
                .. entry.SuspectTimes!.Select(vote => vote.Item2),
            ];
            if (entry.Status == SiloStatus.Dead && updates.Max() < beforeDate.UtcDateTime)
            {
                byte[] row = keys.Row(entry.SiloAddress);
                await store
                    .TransactAsync(
                        t =>
                            t.When(ModRevision(row) == OrleansKeys.RevisionOf(tag))
                                .Delete(KeyRange.Single(row))
                                .Delete(KeyRange.Single(keys.Heartbeat(entry.SiloAddress))),
                        cancellationToken
                    )
                    .ConfigureAwait(false);
            }
        }
    }

    public async Task DeleteMembershipTableEntriesAsync(
        string clusterId,
        CancellationToken cancellationToken = default
    ) =>
        await store
            .DeleteAsync(new TableKeys(options.Prefix, cluster.ServiceId, clusterId).All, cancellationToken)
            .ConfigureAwait(false);

    // Orleans has replaced these methods by those above, and still requires them.
    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        InitializeMembershipTableAsync(tryInitTableVersion);

    public Task<MembershipTableData> ReadAll() => ReadAllAsync();

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        InsertRowAsync(entry, tableVersion);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion);

    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => CleanupDefunctSiloEntriesAsync(beforeDate);

    public Task DeleteMembershipTableEntries(string clusterId) => DeleteMembershipTableEntriesAsync(clusterId);

    private async Task<bool> WriteAsync(
        MembershipEntry entry,
        long rowRevision,
        TableVersion next,
        CancellationToken cancellationToken
    )
    {
        byte[] row = keys.Row(entry.SiloAddress);
        TransactionResult result = await store
            .TransactAsync(
                t =>
                    t.When(ModRevision(keys.Version) == OrleansKeys.RevisionOf(next.VersionEtag))
                        .When(ModRevision(row) == rowRevision)
                        .Put(keys.Version, Encoding.UTF8.GetBytes(next.Version.ToString(CultureInfo.InvariantCulture)))
                        .Put(row, SiloRow.Encode(entry)),
                cancellationToken
            )
            .ConfigureAwait(false);
        return result.Succeeded;
    }

    private MembershipTableData TableOf(IReadOnlyList<KeyValue> pairs)
    {
        Dictionary<string, KeyValue> byKey = pairs.ToDictionary(pair => Encoding.UTF8.GetString(pair.Key.Span));
        List<Tuple<MembershipEntry, string>> rows = [];
        foreach ((string key, KeyValue pair) in byKey.Where(one => one.Value.Key.Span.StartsWith(keys.Rows)))
        {
            KeyValue? heartbeat = byKey.GetValueOrDefault(keys.HeartbeatOf(key));
            rows.Add(
                Tuple.Create(SiloRow.Decode(pair.Value, heartbeat?.Value), OrleansKeys.TagOf(pair.ModRevision.Number))
            );
        }

        TableVersion version = byKey.TryGetValue(Encoding.UTF8.GetString(keys.Version), out KeyValue? stored)
            ? new(
                int.Parse(stored.Value.Span, CultureInfo.InvariantCulture),
                OrleansKeys.TagOf(stored.ModRevision.Number)
            )
            : new(0, OrleansKeys.TagOf(0));
        return new MembershipTableData(rows, version);
    }
}
