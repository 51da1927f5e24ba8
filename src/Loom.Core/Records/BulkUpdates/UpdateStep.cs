namespace Loom.Core.Records;

/// <summary>
/// Builds the steps of <c>UpdateInStepsAsync</c>: it reads the next records, calls the application's function on those
/// that match, and adds the changed ones to a transaction.
/// </summary>
/// <remarks>
/// The commit protects only the records that it writes. So it loses no concurrent write, and yet it conflicts neither
/// with inserts nor with writes of records that it leaves as they are.
/// </remarks>
internal sealed class UpdateStep<TKey, TValue>(
    MapLayout<TKey, TValue> map,
    QueryTargets targets,
    Func<TKey, TValue, TValue> update
)
{
    /// <summary>A step ends with the record at which its keys and values reach this size.</summary>
    private const int MaxBytes = 512 << 10;

    /// <summary>The value of <see cref="PutOperation.RequiredIndexes"/> for the puts.</summary>
    public byte[] RequiredIndexes { get; set; } = [];

    /// <summary>The id of the record on which the last call of <see cref="BuildAsync"/> has thrown, or null.</summary>
    public string? FailedId { get; set; }

    /// <summary>The id of the record that was read last.</summary>
    public string? LastId { get; private set; }

    /// <summary>Adds the writes of one step to a transaction.</summary>
    /// <param name="t">The transaction.</param>
    /// <param name="before">The state before the step.</param>
    /// <param name="rest">The keys that the update has not passed yet.</param>
    /// <param name="limit">The max number of records to read.</param>
    /// <param name="ct">Stops the step.</param>
    /// <returns>The state after the step.</returns>
    public async ValueTask<UpdateState> BuildAsync(
        LoomTransaction t,
        UpdateState before,
        KeyRange rest,
        int limit,
        CancellationToken ct
    )
    {
        Reader reader = t.Reader;
        (IReadOnlyList<KeyValue> records, ReadOnlyMemory<byte>? last) = await targets
            .ReadAsync(reader.Pinned().Unprotected(), rest, limit, ct)
            .ConfigureAwait(false);
        await reader.CheckShapeAsync(map.Shape, records.Count > 0, ct).ConfigureAwait(false);
        Func<KeyValue, bool> matches = targets.NewMatcher();
        int taken = 0;
        int changed = 0;
        for (long bytes = 0; taken < records.Count && bytes < MaxBytes; taken++)
        {
            ct.ThrowIfCancellationRequested();
            KeyValue record = records[taken];
            LastId = map.IdOf(record);
            FailedId = LastId;
            int? written = matches(record) ? await ChangeAsync(reader, LastId, record).ConfigureAwait(false) : null;
            changed += written is null ? 0 : 1;
            bytes += record.Key.Length + Math.Max(record.Value.Length, written ?? 0);
        }

        FailedId = null;
        if (taken < records.Count)
        {
            last = records[taken - 1].Key;
        }

        long seen = before.Checked + taken;
        return before with
        {
            Position = last is { } key ? map.Indexes.Keys.IdOf(key).ToArray() : null,
            IsDone = last is null,
            Checked = seen,
            Total = last is null ? seen : Math.Max(seen, before.Total),
            Changed = before.Changed + changed,
            SavedAt = reader.Store.Time.GetUtcNow(),
            Error = null,
        };
    }

    /// <summary>Adds the write of a record, if its stored bytes change.</summary>
    /// <returns>The size of the new value, or null if the record is not written.</returns>
    private async ValueTask<int?> ChangeAsync(Reader reader, string id, KeyValue record)
    {
        TValue old = map.ReadValue(id, record);
        TValue value = update(map.ReadKey(id), old) ?? throw UpdateErrors.ReturnedNull();
        NewRecord next = map.Prepare(id, value, Updates.AnyRevision);
        Operation write = await MapWrites.AfterAsync(map, reader, id, next, lease: null, record).ConfigureAwait(false);

        // The first record of a new version comes together with a put of the map's version key.
        List<PutOperation>? several = (write as NestedOperation)?.Transaction.Puts();
        PutOperation put = several?[^1] ?? (PutOperation)write;
        if (put.Value.Span.SequenceEqual(record.Value.Span))
        {
            return null;
        }

        LoomTransaction t = reader.Owner!;
        t.Reads.Protect(record);
        several?[..^1].ForEach(t.Add);
        t.Add(put with { RequiredIndexes = RequiredIndexes });
        return put.Value.Length;
    }
}
