using System.Diagnostics;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Storage;

namespace Loom.Bench.Micro;

/// <summary>
/// <c>micro entries [KEYS]</c>: how long the largest single entries hold all writes up: a transaction of 10,000 puts,
/// conditions over all keys, a delete of all keys.
/// </summary>
internal static class LargeEntries
{
    public static int Run(int count)
    {
        string directory = Directory.CreateTempSubdirectory("loom-bench-").FullName;
        using LoomStateMachine machine = new(new KeyIndex(), FasterRecordStore.Open(directory));
        machine.Open(default);
        long index = 0;
        Operation[] puts = [.. BenchKeys.Make(count).Select(key => new PutOperation(key, new byte[256]))];
        double slowest = 0;
        for (int from = 0; from < count; from += 10_000)
        {
            slowest = Math.Max(
                slowest,
                Apply(new TransactionCommand(new Transaction([], puts[from..Math.Min(count, from + 10_000)], [])))
            );
        }

        Console.WriteLine($"10,000 puts in a transaction        {slowest, 8:0.0} ms (the slowest of {count / 10_000})");
        Compare versions = new(KeyRange.All, CompareTarget.Version, CompareOperator.Greater, 0, default);
        Console.WriteLine(
            $"a condition on {count:N0} versions   {Apply(new TransactionCommand(new Transaction([versions], [puts[0]], []))), 8:0.0} ms"
        );
        Console.WriteLine(
            $"a condition on {count:N0} values     {Apply(new TransactionCommand(new Transaction([versions with { Target = CompareTarget.Value, Value = new byte[1] }], [puts[0]], []))), 8:0.0} ms"
        );
        Console.WriteLine(
            $"a delete of {count:N0} keys          {Apply(new DeleteCommand(new DeleteOperation(KeyRange.All))), 8:0.0} ms"
        );
        machine.Close();
        Directory.Delete(directory, recursive: true);
        return 0;

        double Apply(Command command)
        {
            ApplyResult[] results = new ApplyResult[1];
            CommittedEntry entry = new(
                ++index,
                1,
                index,
                EntryKind.Command,
                CommandWriter.Encode(command),
                WantsResult: true
            );
            long began = Stopwatch.GetTimestamp();
            machine.ApplyBatch([entry], results);
            return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
        }
    }
}
