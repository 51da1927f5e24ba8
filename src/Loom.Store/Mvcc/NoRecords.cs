namespace Loom.Store.Mvcc;

/// <summary>
/// The record store of a machine that is not open yet, because its cluster is still forming. It is empty, and refuses
/// appends.
/// </summary>
internal sealed class NoRecords : IRecordStore
{
    public static readonly NoRecords Instance = new();

    public long SizeBytes => 0;

    public void Append(RecordKey key, ReadOnlySpan<byte> record) =>
        throw new InvalidOperationException("The machine is not open.");

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record)
    {
        record = default;
        return false;
    }

    public void Dispose() { }
}
