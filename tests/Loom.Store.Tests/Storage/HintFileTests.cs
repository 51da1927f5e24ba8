using Loom.Store.Mvcc;
using Loom.Store.Storage;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>
/// Goal: a hint file is read and cut in little memory, whatever the size and the order of its blocks. Method: the test
/// writes the file by itself, for records that take <see cref="RecordBytes"/> each.
/// </summary>
internal sealed class HintFileTests
{
    private const int SegmentBytes = 16 << 20;
    private const int RecordBytes = 1024;
    private const int FullFile = SegmentBytes / RecordBytes;

    private string root = "";

    private HintFiles Hints => new(root, SegmentBytes);

    private string FilePath => Path.Combine(root, "hints.0");

    [SetUp]
    public void SetUp() => root = Directory.CreateTempSubdirectory("loom-hints-").FullName;

    [TearDown]
    public void TearDown() => Directory.Delete(root, recursive: true);

    /// <summary>A buffer for the whole file once kept a member from starting in a heap that had room for its state.</summary>
    [Test]
    public void A_file_of_long_keys_is_read_and_cut_in_a_fraction_of_its_size()
    {
        Append(0, FullFile, keyBytes: 1000);
        int visited = 0;

        long before = GC.GetAllocatedBytesForCurrentThread();
        Hints.Read(0, SegmentBytes, (_, _, in _, _) => visited++, gap: null);
        Hints.CutFrom(SegmentBytes - RecordBytes);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.That(visited, Is.EqualTo(FullFile));
        Assert.That(allocated, Is.LessThan(SegmentBytes / 4));
    }

    [Test]
    public void The_hint_of_the_longest_key_is_read()
    {
        Append(0, 1);
        Append(1, 2, keyBytes: RecordPieces.MaxWholeBytes);
        Append(2, 3);

        Assert.That(Hinted(), Is.EqualTo(Enumerable.Range(0, 3)));
    }

    [Test]
    public void A_cut_keeps_exactly_the_hints_before_it_in_a_file_that_is_out_of_order(
        [Values(0, 1, 99, 100, 101, 250, 299, 300)] int kept
    )
    {
        Append(200, 300);
        Append(0, 100);
        Append(100, 200);

        Hints.CutFrom(kept * RecordBytes);

        Assert.That(Hinted(), Is.EqualTo(Enumerable.Range(0, kept)));
        Append(kept, 400);
        Assert.That(Hinted(), Is.EqualTo(Enumerable.Range(0, 400)));
    }

    [Test]
    public void Hints_that_vanish_during_a_read_are_a_gap()
    {
        Append(0, 1000, keyBytes: 1000);
        List<int> covered = [];

        Hints.Read(0, 1000 * RecordBytes, Visit, (from, until) =>
            covered.AddRange(Enumerable.Range((int)from / RecordBytes, (int)(until - from) / RecordBytes))
        );

        Assert.That(covered, Is.EqualTo(Enumerable.Range(0, 1000)));

        void Visit(long address, RecordKey at, in RecordHeader header, RecordMark mark)
        {
            covered.Add((int)address / RecordBytes);
            File.WriteAllBytes(FilePath, []);
        }
    }

    /// <summary>Appends the hints of the records with these numbers. Neighbouring keys share no prefix.</summary>
    private void Append(int from, int until, int keyBytes = 100)
    {
        HintCodec codec = new();
        byte[] key = new byte[keyBytes];
        codec.Begin(from * RecordBytes);
        for (int number = from; number < until; number++)
        {
            key[0] = (byte)number;
            codec.Add(number * RecordBytes, new(number + 2, 0), new(key, false, number + 2, 1, 0), new(1, RecordBytes));
        }

        codec.End(until * RecordBytes);
        File.AppendAllBytes(FilePath, codec.Blocks);
    }

    /// <summary>Returns the numbers of the records that have hints.</summary>
    private List<int> Hinted()
    {
        List<int> numbers = [];
        Hints.Read(0, SegmentBytes, (_, at, in _, _) => numbers.Add((int)at.Main - 2), gap: null);
        return numbers;
    }
}
