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
    /// Reads the stored bytes of a record, or of a part of a large one, without repairing them. Returns false if they
    /// are damaged, lack their value, or are missing. Any thread may call it, and it may wait for the disk.
    /// </summary>
    bool TryReadIntact(RecordKey at, out ReadOnlyMemory<byte> stored);

    /// <summary>
    /// Returns all but the value (a stub) of each of these damaged records, from what the store knows apart from their
    /// own bytes. Some records may be missing from the result.
    /// </summary>
    Dictionary<RecordKey, byte[]> Describe(IReadOnlyList<RecordKey> records);

    /// <summary>
    /// Appends a repaired record, or a part of a large one, to the store again, unless its space was already reclaimed.
    /// Returns false if the disk is full. Call it only under the applier's lock.
    /// </summary>
    bool TryRewrite(RecordKey at, ReadOnlySpan<byte> stored);

    /// <summary>Removes a record from the store. Call it only under the applier's lock.</summary>
    void Forget(RecordKey at);
}
