using static Loom.LowLevel.Conditions;

namespace Loom.Orleans.Reminders;

/// <summary>
/// Implements Orleans' table of reminders, with one key for each. Reads are linearizable, because a silo stops each
/// reminder that is missing from its read. No write is retried, because a second attempt could undo what another silo
/// has done since the first.
/// </summary>
internal sealed class StoreReminderTable(ILoomStore store, ReminderKeys keys) : IReminderTable
{
    private const int PageSize = 1000;
    private const int MaxReadAttempts = 3;

    /// <summary>
    /// Waits until the store has a quorum. It needs no timeout, because Orleans cancels the token after
    /// <c>ReminderOptions.InitializationTimeout</c>.
    /// </summary>
    public Task StartAsync(CancellationToken cancellationToken = default) =>
        Quorum.WaitAsync(store, TimeSpan.MaxValue, cancellationToken);

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        KeyValue? pair = await store
            .GetAsync(keys.Row(grainId, reminderName), ReadConsistency.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        return pair is null ? null : ReminderRow.Decode(pair);
    }

    public Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken) =>
        ReadAsync([keys.Rows(grainId)], cancellationToken);

    public Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken) =>
        ReadAsync(keys.Rows(begin, end), cancellationToken);

    /// <summary>
    /// Writes a reminder, and returns its new ETag. The entry's ETag is not checked, because Orleans sends none, even
    /// when it replaces a reminder.
    /// </summary>
    public async Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        byte[] key = keys.Row(entry.GrainId, entry.ReminderName);
        Revision written = await store
            .PutAsync(key, ReminderRow.Encode(entry), cancellationToken: cancellationToken)
            .ConfigureAwait(false);
        return OrleansKeys.TagOf(written.Number);
    }

    public async Task<bool> RemoveRow(
        GrainId grainId,
        string reminderName,
        string eTag,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        byte[] key = keys.Row(grainId, reminderName);
        TransactionResult result = await store
            .TransactAsync(
                t =>
                    t.When(Exists(key))
                        .When(ModRevision(key) == OrleansKeys.RevisionOf(eTag))
                        .Delete(KeyRange.Single(key)),
                cancellationToken
            )
            .ConfigureAwait(false);
        return result.Succeeded;
    }

    public async Task TestOnlyClearTable(CancellationToken cancellationToken) =>
        await store.DeleteAsync(keys.All, cancellationToken).ConfigureAwait(false);

    // Orleans calls the methods above, and still requires these.
    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    private async Task<ReminderTableData> ReadAsync(KeyRange[] ranges, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // All pages are read at the revision of a barrier. Under a read lease, the revision of a first page would
            // be fresh only for the range of that page (rule G7).
            Revision revision = await store.ReadBarrierAsync(cancellationToken).ConfigureAwait(false);
            try
            {
                List<ReminderEntry> entries = [];
                foreach (KeyRange range in ranges)
                {
                    await AddPagesAsync(entries, range, revision, cancellationToken).ConfigureAwait(false);
                }

                return new ReminderTableData(entries);
            }
            catch (LoomException exception)
                when (exception.Code == LoomErrorCode.Compacted && attempt < MaxReadAttempts)
            {
                // Start again at a newer revision. After an error, Orleans might wait minutes before it reads again.
            }
        }
    }

    private async Task AddPagesAsync(
        List<ReminderEntry> entries,
        KeyRange range,
        Revision revision,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            RangeQuery query = new(range) { Revision = revision, Limit = PageSize };
            RangeResult page = await store
                .RangeAsync(query, ReadConsistency.AtLeast(revision), cancellationToken)
                .ConfigureAwait(false);
            entries.AddRange(page.KeyValues.Select(ReminderRow.Decode));
            if (!page.HasMore)
            {
                return;
            }

            byte[] next = [.. page.KeyValues[^1].Key.Span, 0];
            range = range with { Start = next };
        }
    }
}
