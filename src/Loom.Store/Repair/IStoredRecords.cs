using Loom.Store.Mvcc;

namespace Loom.Store.Repair;

/// <summary>
/// The access that a repair needs to a record store. It works on the stored items, each of which is a whole record, or
/// the head or a piece of a large one.
/// </summary>
internal interface IStoredRecords
{
    RecordRepair Repair { get; }

    /// <summary>
    /// Reads an item without repairing it. Returns false if it is damaged, only a stub, or missing. Any thread may call
    /// it, and it may wait for the disk.
    /// </summary>
    bool TryReadIntact(RecordKey at, out ReadOnlyMemory<byte> stored);

    /// <summary>
    /// Returns the stubs of records, made from what the store knows apart from their own bytes. Some records may be
    /// missing from the result.
    /// </summary>
    Dictionary<RecordKey, byte[]> Describe(IReadOnlyList<RecordKey> records);

    /// <summary>
    /// Appends an item again, unless its space was already reclaimed. Returns false if the disk is full. Call it only
    /// under the applier's lock.
    /// </summary>
    bool TryRewrite(RecordKey at, ReadOnlySpan<byte> stored);

    /// <summary>Removes a record from the store. Call it only under the applier's lock.</summary>
    void Forget(RecordKey at);
}
