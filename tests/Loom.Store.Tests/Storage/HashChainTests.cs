using System.Buffers.Binary;
using Loom.Store.Storage;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>Until all members are upgraded, the record files stay as older versions need them (decision 0077).</summary>
internal sealed class HashChainTests
{
    private string root = "";
    private bool mayGoBack;

    // A table so small that there are chains.
    private RecordStoreOptions Options =>
        CheckpointDirectory.Small with
        {
            IndexBytes = 1 << 14,
            KeepsChains = () => mayGoBack,
        };

    [SetUp]
    public void SetUp() => (root, mayGoBack) = (Directory.CreateTempSubdirectory("loom-chains-").FullName, true);

    [TearDown]
    public void TearDown() => Directory.Delete(root, recursive: true);

    [Test]
    public void Each_record_links_to_the_last_one_of_its_hash_also_across_a_restart()
    {
        for (int life = 0; life < 2; life++)
        {
            using CheckpointDirectory live = new(root, options: Options);
            live.Overwrite(8_000, 1, 2500);
        }

        Dictionary<ulong, long> last = [];
        int links = 0;
        foreach ((long address, long previous, ulong hash) in Records())
        {
            // FASTER's tag, and the bits that choose one of 256 buckets.
            ulong chain = ((hash >> 50) << 8) | (hash & 0xFF);
            Assert.That(previous < 64 ? 0 : previous, Is.EqualTo(last.GetValueOrDefault(chain)), $"at {address}");
            links += last.ContainsKey(chain) ? 1 : 0;
            last[chain] = address;
        }

        Assert.That(links, Is.GreaterThan(10));
        Assert.That(Versions(), Is.EqualTo([1, 1]));
        Assert.That(Directory.GetFiles(root, "hints.*", SearchOption.AllDirectories), Is.Empty);
    }

    [Test]
    public void The_chains_end_for_good_when_no_member_may_go_back()
    {
        List<string> responses;
        using (CheckpointDirectory live = new(root, options: Options))
        {
            live.Overwrite(9_000, 1, 20);
            mayGoBack = false;
            live.Checkpoint();
            Assert.That(Versions(), Is.EqualTo([1, 2]));
            live.Overwrite(9_000, 1, 20);
            responses = live.Answers();
        }

        // At a start the member does not know the cluster's level yet.
        mayGoBack = true;
        using CheckpointDirectory again = new(root, options: Options);
        Assert.That(again.Answers(), Is.EqualTo(responses));
        again.Overwrite(9_000, 1, 20);
        Assert.That(Versions(), Is.EqualTo([2, 2]));
        Assert.That(Records().Take(9_000).Count(record => record.Previous >= 64), Is.Positive);
        Assert.That(Records().Skip(9_000).Select(record => record.Previous), Is.All.Zero);
    }

    private int[] Versions() =>
        [
            .. Directory
                .GetFiles(root, "checkpoint-*")
                .Select(path => BinaryPrimitives.ReadInt32LittleEndian(File.ReadAllBytes(path).AsSpan(4)))
                .Order(),
        ];

    private List<(long Address, long Previous, ulong Hash)> Records()
    {
        List<(long, long, ulong)> found = [];
        string log = Path.Combine(root, "g-1", FasterRecordStore.FileName);
        foreach (int page in RecordFiles.SegmentsOf(log))
        {
            using FileStream file = new($"{log}.{page}", FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            for (
                int at = page == 0 ? 64 : 0;
                LoggedRecord.TryRead(bytes.AsSpan(at), out LoggedRecord one);
                at += one.Length
            )
            {
                long previous = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(at)) & ((1L << 48) - 1);
                found.Add(((page * Options.SegmentBytes) + at, previous, HashChains.HashOf(one.Key.Main, one.Key.Sub)));
            }
        }

        return found;
    }
}
