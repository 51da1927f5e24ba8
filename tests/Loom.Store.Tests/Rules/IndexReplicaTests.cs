using System.Text;
using System.Text.Json;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.Tests.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>
/// Entries exist only in memory. So a replica that has restarted, or has got a snapshot, must derive the same ones as a
/// replica that has applied each command, and must go on to decide each command alike (rule X6).
/// </summary>
[Category(Tier.Slow)]
internal sealed class IndexReplicaTests
{
    private static readonly MapKeys Map = new("m");
    private static readonly IndexDefinition[] Definitions =
    [
        new("tags", KeyForms.String, IsUnique: false, new([RawIndexes.Tag], new(TermKind.Record))),
        new(
            "upper",
            KeyForms.String,
            IsUnique: false,
            new([new(TermKind.Upper, RawIndexes.Tag)], new(TermKind.Record))
        ),
        new("unique", KeyForms.String, IsUnique: true, new([RawIndexes.Tag], new(TermKind.Record))),
    ];

    private static IEnumerable<int> Seeds => Enumerable.Range(1, 3 * TestRun.Rounds);

    [TestCaseSource(nameof(Seeds))]
    public void Restarts_and_snapshots_change_no_entry_and_no_outcome(int seed)
    {
        Random random = new(seed);
        DirectoryInfo root = Directory.CreateTempSubdirectory("loom-entries-");
        int compared = 0;
        using (CheckpointDirectory steady = new(root.CreateSubdirectory("steady").FullName))
        {
            for (int round = 0; round < 12; round++)
            {
                using CheckpointDirectory other = new(root.CreateSubdirectory("other").FullName);
                if (round % 4 == 3)
                {
                    _ = steady.Apply(CommandWriter.Encode(Draw(random, steady.Machine.Current.View)));
                    using IStateInstallation snapshot = other.Collect(steady);
                    snapshot.Complete();
                    other.Switch(snapshot);
                }

                for (int step = 0; step < 150; step++)
                {
                    ReadView state = steady.Machine.Current.View;
                    byte[] command = CommandWriter.Encode(DrawFill(random, state) ?? Draw(random, state));
                    Assert.That(Apply(other, command), Is.EqualTo(Apply(steady, command)));
                    compared +=
                        Compare(random, steady.Machine.Current.View) + Compare(random, other.Machine.Current.View);
                }

                other.Checkpoint();
            }
        }

        root.Delete(recursive: true);
        Assert.That(compared, Is.GreaterThan(1000));
    }

    [Test]
    public void Restarts_and_snapshots_change_no_outcome_of_any_command([ValueSource(nameof(Seeds))] int seed)
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("loom-entries-");
        using (CheckpointDirectory steady = new(root.CreateSubdirectory("steady").FullName))
        {
            RandomCommands commands = new(
                new Random(seed),
                steady.Machine,
                (CommandMix)(seed % Enum.GetValues<CommandMix>().Length)
            );
            for (int round = 0; round < 6; round++)
            {
                using CheckpointDirectory other = new(root.CreateSubdirectory("other").FullName);
                if (round % 3 == 2)
                {
                    _ = steady.Apply(CommandWriter.Encode(commands.Next()));
                    using IStateInstallation snapshot = other.Collect(steady);
                    snapshot.Complete();
                    other.Switch(snapshot);
                }

                for (int step = 0; step < 300; step++)
                {
                    byte[] command = CommandWriter.Encode(commands.Next());
                    Assert.That(Apply(other, command), Is.EqualTo(Apply(steady, command)));
                }

                other.Checkpoint();
            }
        }

        root.Delete(recursive: true);
    }

    /// <summary>One replica knows that the entry was born at revision 2. The other has only the version of revision 3.</summary>
    [Test]
    public void No_condition_depends_on_a_birth_that_is_compacted()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("loom-entries-");
        using (CheckpointDirectory steady = new(root.CreateSubdirectory("steady").FullName))
        using (CheckpointDirectory other = new(root.CreateSubdirectory("other").FullName))
        {
            PutOperation put = RawIndexes.Tagged(Map.Record("1"u8), tags: 1);
            foreach (Operation write in (Operation[])[IndexOperation.Define(Map, Definitions[0]), put, put])
            {
                _ = steady.Apply(CommandWriter.Encode(new TransactionCommand(new([], [write], []))));
            }

            steady.Compact(3);
            using IStateInstallation snapshot = other.Collect(steady);
            snapshot.Complete();
            other.Switch(snapshot);

            Compare isOlder = new(Map.Entries(Definitions[0].Id), CompareTarget.Mod, CompareOperator.Less, 3)
            {
                Source = RangeSource.Index,
            };
            byte[] command = CommandWriter.Encode(new TransactionCommand(new([isOlder], [put], [])));
            Assert.That(Apply(other, command), Is.EqualTo(Apply(steady, command)));
        }

        root.Delete(recursive: true);
    }

    private static (Outcome, UInt128, long) Apply(CheckpointDirectory replica, byte[] command)
    {
        ApplyResult result = replica.Apply(command);
        return (result.Outcome, result.Hash, replica.Machine.LastWork);
    }

    /// <summary>Returns a step with values for an index that is not built, now and then.</summary>
    private static TransactionCommand? DrawFill(Random random, ReadView state) =>
        random.Next(4) == 0
        && Array.Find(state.Catalog.All, one => one is { IsBuilt: false, IsDropped: false }) is { } index
            ? new(new([], [BuildSteps.WithValues(index, state, random.Next(1, 5), scan: null)], []))
            {
                Level = FeatureLevel.Third,
            }
            : null;

    internal static Command Draw(Random random, ReadView state)
    {
        IndexDefinition index = Definitions[random.Next(Definitions.Length)];
        IndexOperation build = IndexOperation.Of(IndexAction.Build, Map, index.Id);
        long past = random.NextInt64(Math.Max(1, state.Revision - 60), state.Revision + 1);
        Compare unchanged = new(
            Map.Entries(index.Id, Encoding.UTF8.GetBytes(Tag(0))),
            CompareTarget.Mod,
            CompareOperator.Less,
            past
        )
        {
            Source = RangeSource.Index,
        };
        return random.Next(100) switch
        {
            < 2 => Of(IndexOperation.Of(IndexAction.Drop, Map, index.Id)),
            < 8 => Of(IndexOperation.Define(Map, index)),
            < 14 => Of(build with { Records = Map.Records }),
            < 20 => Of(build with { Records = new(Key(), Key()) }),
            < 24 => Of(build with { Records = Map.Records with { End = Key() } }),
            < 28 => new CompactCommand(past),
            < 29 => Of(new DeleteOperation(Map.Whole with { Start = random.Next(2) == 0 ? Key() : Map.Whole.Start })),
            < 33 => Of(new DeleteOperation(KeyRange.Single(Key()))),
            < 36 => new TransactionCommand(StoredShape.Replace(Map, state.Catalog.ShapeOf(Map.Name).Shape, Key())),
            < 50 => Of(Put() with { Value = default, KeepValue = true }),
            < 75 => new TransactionCommand(new([unchanged], [Put()], [])),
            _ => Of(Put(), Put()),
        };

        static Command Of(params Operation[] operations) => new TransactionCommand(new([], operations, []));
        byte[] Key() => Map.Record([(byte)('a' + random.Next(10)), 0]);
        string Tag(int _) => $"t{random.Next(16):d7}";
        PutOperation Put() =>
            new(Key(), JsonSerializer.SerializeToUtf8Bytes(Enumerable.Range(0, random.Next(4)).Select(Tag)));
    }

    /// <summary>Compares each built index with the records at one of its revisions, and returns how many there are.</summary>
    private static int Compare(Random random, ReadView state)
    {
        CatalogIndex[] built = Array.FindAll(state.Catalog.All, index => index is { IsBuilt: true, IsDropped: false });
        foreach (CatalogIndex index in built)
        {
            Revision at = new(random.NextInt64(Math.Max(index.BuiltAt, state.CompactRevision), state.Revision + 1));
            IEnumerable<KeyValue> expected =
                from one in TagsAt(at)
                let value = index.Definition.Name == "upper" ? one.Tag.ToUpperInvariant() : one.Tag
                select one.Record with
                {
                    Key = Map.Entry(
                        index.Id,
                        TextOrder.Encode(Encoding.UTF8.GetBytes(value)),
                        Map.IdOf(one.Record.Key).Span
                    ),
                };
            RangeQuery query = new(Map.Entries(index.Id)) { Source = RangeSource.Index, Revision = at };
            Assert.That(
                RangeRule.Run(query, state).KeyValues,
                Is.EqualTo(expected.OrderBy(pair => pair.Key, ByteOrder.Instance))
            );

            int repeated = TagsAt(default).CountBy(one => one.Tag).Sum(tag => tag.Value - 1);
            Assert.That(index.Entries!.Duplicates, Is.EqualTo(index.Definition.IsUnique ? repeated : 0));
        }

        return built.Length;

        IEnumerable<(KeyValue Record, string Tag)> TagsAt(Revision at) =>
            from record in RangeRule.Run(new(Map.Records) { Revision = at }, state).KeyValues
            from tag in JsonSerializer.Deserialize<HashSet<string>>(record.Value.Span)!
            select (record, tag);
    }
}
