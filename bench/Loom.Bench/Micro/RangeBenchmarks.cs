using BenchmarkDotNet.Attributes;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Reads;
using Loom.Store.Storage;

namespace Loom.Bench.Micro;

/// <summary>
/// Range reads as a member answers them, without gRPC: 20 neighbours of 100,000 keys, values of 32 bytes.
/// </summary>
public class RangeBenchmarks
{
    private const int Count = 100_000;
    private const int Batch = 100;
    private const int Keys = 20;

    private readonly byte[][] keys = BenchKeys.Make(Count);
    private string directory = null!;
    private LoomStateMachine machine = null!;
    private LocalReads reads = null!;
    private RangeQuery twenty = null!;
    private RangeQuery one = null!;

    [GlobalSetup]
    public void Fill()
    {
        directory = Directory.CreateTempSubdirectory("loom-bench-").FullName;
        machine = new(new KeyIndex(), FasterRecordStore.Open(directory));
        machine.Open(default);
        CommittedEntry[] entries = new CommittedEntry[Batch];
        for (int index = 0; index < Count; index++)
        {
            entries[index % Batch] = new(
                index + 1,
                1,
                index + 1,
                EntryKind.Command,
                CommandWriter.Encode(new PutCommand(new PutOperation(keys[index], new byte[32]))),
                WantsResult: false
            );
            if (index % Batch == Batch - 1)
            {
                machine.ApplyBatch(entries, new ApplyResult[Batch]);
            }
        }

        reads = new(machine);
        Array.Sort(keys, (x, y) => x.AsSpan().SequenceCompareTo(y));
        twenty = new RangeQuery(new KeyRange(keys[Count / 2], keys[(Count / 2) + Keys]));
        one = new RangeQuery(KeyRange.Single(keys[Count / 2]));
    }

    [GlobalCleanup]
    public void Close()
    {
        machine.Close();
        machine.Dispose();
        Directory.Delete(directory, recursive: true);
    }

    [Benchmark]
    public int One() => Read(one);

    [Benchmark]
    public int Twenty() => Read(twenty);

    /// <summary>As a client's call reads: with a bound for the response.</summary>
    [Benchmark]
    public int TwentyWithinBound() => Read(twenty with { MaxBytes = 64 << 20 });

    [Benchmark]
    public int TwentyWithoutValues() => Read(twenty with { KeysOnly = true });

    [Benchmark]
    public int TwentyNewestFirst() => Read(twenty with { SortTarget = SortTarget.Mod, SortOrder = SortOrder.Descend });

    private int Read(RangeQuery query) =>
        reads.Range(query, out RangeResult? result) == 0
            ? result!.KeyValues.Count
            : throw new InvalidOperationException("refused");
}
