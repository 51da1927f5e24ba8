using Loom.Store.Mvcc;

namespace Loom.Store.Repair;

/// <summary>A store of records as its repair sees it: what is stored under each key, be it a record, a head or a piece.</summary>
internal interface IStoredRecords
{
    RecordRepair Repair { get; }

    /// <summary>Any thread; it may wait for the disk. It repairs nothing. False: damaged, a stub, or not there.</summary>
    bool TryReadIntact(RecordKey at, out ReadOnlyMemory<byte> stored);

    /// <summary>The stubs of records, from what the store knows beside their own bytes. Some may be missing.</summary>
    Dictionary<RecordKey, byte[]> Describe(IReadOnlyList<RecordKey> records);

    /// <summary>In the writer's place: stores it anew, unless its space was given back. False: the disk is full.</summary>
    bool TryRewrite(RecordKey at, ReadOnlySpan<byte> stored);

    /// <summary>In the writer's place: the record is not there any more.</summary>
    void Forget(RecordKey at);
}
