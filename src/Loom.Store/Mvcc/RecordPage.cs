namespace Loom.Store.Mvcc;

/// <summary>
/// Chooses how many records to read together when their sizes are unknown. It starts with a few, and then aims at about
/// 1 MiB, going by the sizes in the previous page.
/// </summary>
internal struct RecordPage()
{
    private const int MostRecords = 256;
    private const int Bytes = 1 << 20;

    public int Records { get; private set; } = 8;

    public void Took(int records, long bytes) =>
        Records = (int)Math.Clamp((long)Bytes * records / Math.Max(bytes, 1), 1, Math.Min(2 * Records, MostRecords));
}
