using BenchmarkDotNet.Attributes;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Rules;

namespace Loom.Bench.Micro;

/// <summary>What the budget of work adds to each write before it is proposed (decision 0022). 100,000 keys.</summary>
public class RequestWorkBenchmarks
{
    private const int Count = 100_000;

    private readonly KeyIndex index = new();
    private Command put = null!;
    private Command update = null!;
    private Command range = null!;

    [GlobalSetup]
    public void Fill()
    {
        byte[][] keys = BenchKeys.Make(Count);
        for (int i = 0; i < Count; i++)
        {
            index.Put(keys[i], new(i + 1, 0), i + 1, 1, new RecordMark(1, 300));
        }

        index.Publish();
        PutOperation write = new(keys[7], new byte[256]);
        put = new PutCommand(write);

        // What Kubernetes does for each update.
        update = new TransactionCommand(
            new Transaction(
                [new Compare(KeyRange.Single(keys[7]), CompareTarget.Mod, CompareOperator.Equal, 8, default)],
                [write],
                [new RangeOperation(new RangeQuery(KeyRange.Single(keys[7])))]
            )
        );
        range = new TransactionCommand(
            new Transaction(
                [new Compare(KeyRange.All, CompareTarget.Value, CompareOperator.NotEqual, 0, write.Value)],
                [write],
                []
            )
        );
    }

    [Benchmark]
    public bool Put() => Allows(put);

    [Benchmark]
    public bool UpdateIfUnchanged() => Allows(update);

    [Benchmark]
    public bool ValuesOfAllKeys() => Allows(range);

    private bool Allows(Command command) =>
        RequestWork.Allows(command, new ReadView(index, NoRecords.Instance, Count, -1));
}
