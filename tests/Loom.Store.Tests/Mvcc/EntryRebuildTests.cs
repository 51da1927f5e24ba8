using System.Text;
using System.Text.Json;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Loom.Store.Tests.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Mvcc;

/// <summary>A rebuild sorts entries in runs on several threads. Its trees must equal those that apply has built one by one.</summary>
internal sealed class EntryRebuildTests
{
    private static readonly MapKeys Map = new("m");
    private static readonly Term Record = new(TermKind.Record);

    private static readonly IndexDefinition[] Definitions =
    [
        new("tags", KeyForms.String, IsUnique: false, new([RawIndexes.Tag], Record)),
        new("unique", KeyForms.String, IsUnique: true, new([RawIndexes.Tag], Record)),
        new("pairs", KeyForms.String, IsUnique: true, new([Term.Of(Scalar.Of("a")), RawIndexes.Tag], Record)),
    ];

    /// <summary>The larger state has about ten batches of entries.</summary>
    [TestCase(60)]
    [TestCase(2000, Category = Tier.Slow)]
    [Category(Tier.Slow)]
    public void A_restart_and_a_snapshot_have_the_entries_that_apply_has_built(int records)
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("loom-entries-");
        string copy = root.CreateSubdirectory("copy").FullName;
        using (CheckpointDirectory steady = new(root.CreateSubdirectory("steady").FullName))
        {
            Random random = new(records);
            Fill(steady, random, records);
            Assert.That(EntriesOf(steady).Select(entries => entries.Duplicates).Skip(1), Is.All.Positive);
            using (CheckpointDirectory joined = new(copy))
            {
                using IStateInstallation snapshot = joined.Collect(steady);
                snapshot.Complete();
                joined.Switch(snapshot);
                AssertEqual(joined, steady);
            }

            using CheckpointDirectory restarted = new(copy);
            AssertEqual(restarted, steady);

            // The loaded trees must also take changes: each of these ends entries, and splits leaves.
            for (int id = 0; id < records; id += 3)
            {
                PutOperation put = Put(id, [.. Enumerable.Range(0, 20).Select(tag => $"{random.Next(3000):d7}-{id}")]);
                Apply(steady, put);
                Apply(restarted, put);
            }

            AssertEqual(restarted, steady);
        }

        root.Delete(recursive: true);
    }

    /// <summary>
    /// In the tree, each of these long ids follows a nearly equal one. In a run it follows another value, and takes its full
    /// length.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void Runs_take_little_more_memory_than_the_tree()
    {
        const int Values = 4000;
        const int Records = 100;
        const long Room = 1 << 20;
        SecondaryIndexes indexes = new();
        CatalogIndex index = indexes.Open(new(Map, 0, "{}"u8.ToArray(), Definitions[0], 1) { Owner = "" });
        EntrySorter sorter = new(Room);
        for (int i = 0; i < Records * Values; i++)
        {
            byte[] id = Encoding.UTF8.GetBytes($"{new string('k', 300)}{i / Values:d3}");
            sorter.Add(index, Encoding.UTF8.GetBytes($"{i % Values:d4}"), id, new(2));
        }

        sorter.Complete();

        Assert.That(index.Entries!.Count("0007"u8, EntryTree.Newest), Is.EqualTo(Records));
        Assert.That(indexes.Bytes, Is.LessThan(Records * Values * 30));
        Assert.That(sorter.PeakBytes, Is.LessThan(Records * Values * 120));
    }

    /// <summary>Writes records before and after their indexes are defined, so that there are duplicates, fill keys and history.</summary>
    private static void Fill(CheckpointDirectory member, Random random, int records)
    {
        for (int id = 0; id < records; id++)
        {
            // Some values are larger than a leaf.
            string?[] tags = [.. Enumerable.Range(0, 50).Select(_ => $"{random.Next(3000):d7}"), null];
            Apply(member, Put(id, id % 30 == 1 ? [.. tags, new string('x', 1500)] : tags));
        }

        IndexOperation[] defines = Array.ConvertAll(Definitions, index => IndexOperation.Define(Map, index));
        Apply(member, defines);
        foreach (IndexOperation define in defines)
        {
            for (int first = 0; first < records; first += 100)
            {
                KeyRange step = new(
                    first == 0 ? Map.Records.Start : KeyOf(first),
                    first + 100 < records ? KeyOf(first + 100) : Map.Records.End
                );
                Apply(member, define with { Action = IndexAction.Build, Text = default, Records = step });
            }
        }

        // A record loses an own value and gets it back, so that one key has a dead entry and a live one.
        for (int id = 0; id < records; id += 2)
        {
            Apply(member, Put(id, [$"own{id}"]));
            Apply(member, id % 4 == 0 ? new DeleteOperation(KeyRange.Single(KeyOf(id))) : Put(id, []));
            Apply(member, Put(id, [$"own{id}", null]));
        }
    }

    private static byte[] KeyOf(int id) => Map.Record(Encoding.UTF8.GetBytes($"{id:d5}\0second part"));

    private static PutOperation Put(int id, string?[] tags) =>
        new(KeyOf(id), JsonSerializer.SerializeToUtf8Bytes(tags));

    private static void Apply(CheckpointDirectory member, params Operation[] operations) =>
        Assert.That(
            member.Apply(CommandWriter.Encode(new TransactionCommand(new([], operations, [])))).Outcome.Code,
            Is.Zero
        );

    private static IndexEntries[] EntriesOf(CheckpointDirectory member) =>
        [.. member.Machine.Current.View.Catalog.All.Select(index => index.Entries!)];

    private static void AssertEqual(CheckpointDirectory rebuilt, CheckpointDirectory applied)
    {
        long newest = applied.Machine.Revision;
        foreach ((IndexEntries actual, IndexEntries expected) in EntriesOf(rebuilt).Zip(EntriesOf(applied)))
        {
            Assert.That(actual.Duplicates, Is.EqualTo(expected.Duplicates));
            foreach (long revision in (long[])[newest / 2, newest * 3 / 4, newest - 1, newest])
            {
                EntryRange all = new(default, default, revision);
                EntryRange part = new("00010"u8.ToArray(), "own1"u8.ToArray(), revision);
                Assert.That(
                    KeysOf(actual, all).SequenceEqual(KeysOf(expected, all)),
                    $"the entries of revision {revision}"
                );
                Assert.That(actual.Tree.Summarize(all), Is.EqualTo(expected.Tree.Summarize(all)));
                Assert.That(actual.Tree.Summarize(part), Is.EqualTo(expected.Tree.Summarize(part)));
            }
        }

        static IEnumerable<string> KeysOf(IndexEntries entries, EntryRange range) =>
            entries
                .Tree.Read(range, long.MaxValue, isDescending: false, key => key.ToArray())
                .Select(Encoding.UTF8.GetString);
    }
}
