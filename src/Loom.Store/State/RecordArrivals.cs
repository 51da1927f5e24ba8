using System.Buffers;
using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>A loaded record that waits to be put into a rebuilt index. Its key and its tail lie in the bytes of its batch.</summary>
internal readonly record struct Arrival(
    int Start,
    int KeyBytes,
    int TailBytes,
    KeyChange Change,
    RecordMark Mark,
    long Create,
    long Version,
    long Lease
)
{
    public ReadOnlySpan<byte> KeyIn(ReadOnlySpan<byte> batch) => batch.Slice(Start, KeyBytes);

    public ReadOnlySpan<byte> TailIn(ReadOnlySpan<byte> batch) => batch.Slice(Start + KeyBytes, TailBytes);
}

/// <summary>Passes the records of a load on in batches, so that one core reads them while another puts them into the index.</summary>
/// <remarks>Only one batch is taken at a time, in their order. A state that fits into one batch starts no thread.</remarks>
/// <param name="take">Takes the records of a batch, and the bytes of their keys and tails.</param>
internal sealed class RecordArrivals(Action<ReadOnlySpan<Arrival>, ReadOnlySpan<byte>> take)
{
    private const int MaxRecords = 8192;
    private const int MaxBytes = 900_000;

    private Batch filling = new([], new());
    private Batch taken = new([], new());
    private ForkedWork? taking;

    /// <summary>Adds a record. It may wait for an earlier batch, and throws the exception of that one.</summary>
    public void Add(RecordKey at, in RecordHeader header, RecordMark mark)
    {
        filling.Records.Add(
            new(
                filling.Bytes.WrittenCount,
                header.Key.Length,
                header.Tail.Length,
                new(at, header.IsTombstone),
                mark,
                header.Create,
                header.Version,
                header.Lease
            )
        );
        filling.Bytes.Write(header.Key);
        filling.Bytes.Write(header.Tail);
        if (filling.Records.Count == MaxRecords || filling.Bytes.WrittenCount >= MaxBytes)
        {
            Swap();
            taking = new(Take);
        }
    }

    /// <summary>Returns when all records were taken.</summary>
    public void Complete()
    {
        Swap();
        Take();
    }

    private void Swap()
    {
        taking?.Join();
        (filling, taken) = (taken, filling);
    }

    private void Take()
    {
        take(CollectionsMarshal.AsSpan(taken.Records), taken.Bytes.WrittenSpan);
        taken.Records.Clear();
        taken.Bytes.ResetWrittenCount();
    }

    private sealed record Batch(List<Arrival> Records, ArrayBufferWriter<byte> Bytes);
}
