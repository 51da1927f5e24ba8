using Loom.Raft.Model;
using Loom.Store.Backups;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>What is merged, deleted and read, by the names of the files alone.</summary>
internal sealed class ArchivePlanTests
{
    private static readonly Lineage Own = new() { Cluster = 1, Earlier = [new(2, 0)] };

    [Test]
    public void Only_a_name_that_a_member_writes_belongs_to_the_archive()
    {
        ArchiveFile file = Piece(5, 9) with { Cluster = ulong.MaxValue, Revision = 1L << 62, Bytes = 0 };

        Assert.That(ArchiveFile.Parse(file.Name), Is.EqualTo(file));
        Assert.That(
            new[]
            {
                file.Name + ".part",
                "old-" + file.Name,
                file.Name.Replace("-r", "-r0", StringComparison.Ordinal),
            }.Select(name => ArchiveFile.Parse(name)),
            Has.All.Null
        );
    }

    [Test]
    public void Retention_keeps_what_its_period_needs_and_all_of_a_stranger()
    {
        ArchiveFile[] expired = [Base(900) with { Generation = 2, Cluster = 2 }, Base(10), Piece(10, 15)];
        ArchiveFile[] kept =
        [
            Base(1) with
            {
                Generation = 1,
                Cluster = 7,
            },
            Piece(15, 25),
            Base(20),
            Piece(25, 40),
            Base(30),
        ];

        Assert.That(ArchivePlan.Expired(new([.. kept, .. expired]), Own, start: 29), Is.EqualTo(expired));
        Assert.That(ArchivePlan.Expired(new([.. kept, .. expired]), Own, start: 9), Is.Empty);
    }

    [Test]
    public void A_wrong_date_deletes_nothing() =>
        Assert.That(
            ArchivePlan.Expired(
                new([Base(10) with { Date = 0 }, Base(20) with { Date = 0 }, Base(30) with { Date = 1L << 42 }]),
                Own,
                start: 15
            ),
            Is.Empty
        );

    [Test]
    public void A_day_of_pieces_becomes_few_files_and_each_byte_is_rewritten_a_few_times()
    {
        HashSet<ArchiveFile> files = [Base(0)];
        long rewritten = 0;
        for (int second = 0; second < 86_400; second++)
        {
            files.Add(Piece(second, second + 1));
            foreach (ArchiveFile[] run in second % 60 == 59 ? ArchivePlan.Merges(new([.. files])) : [])
            {
                files.ExceptWith(run);
                files.Add(run[^1] with { After = run[0].After, Bytes = run.Sum(piece => piece.Bytes) });
                rewritten += run.Sum(piece => piece.Bytes);
            }
        }

        Assert.That(new ArchiveGeneration([.. files]).Periods().Single().Until.Last, Is.EqualTo(86_400));
        Assert.That(files, Has.Count.LessThan(100));
        Assert.That(rewritten, Is.LessThan(8 * 86_400 * 1000L));
    }

    [Test]
    public void No_merge_hides_a_hole()
    {
        ArchiveGeneration generation = new([
            Base(0),
            .. Enumerable.Range(0, 20).Where(i => i != 8).Select(i => Piece(i, i + 1)),
        ]);

        Assert.That(
            ArchivePlan.Merges(generation).Select(run => (run[0].After, run[^1].Last)),
            Is.EqualTo(new[] { (0L, 8L), (9L, 17L) })
        );
    }

    [Test]
    public void Overlapping_pieces_of_two_writers_are_no_hole() =>
        Assert.That(
            new ArchiveGeneration([Base(3), Piece(0, 5), Piece(2, 4), Piece(4, 9), Piece(5, 7), Piece(7, 12)])
                .Periods()
                .Single()
                .Until.Last,
            Is.EqualTo(12)
        );

    private static ArchiveFile Piece(long after, long last) =>
        new()
        {
            Generation = 3,
            Cluster = 1,
            After = after,
            Last = last,
            Date = 1000 * last,
            Elapsed = last,
            Bytes = 1000,
        };

    private static ArchiveFile Base(long index) => Piece(index, index) with { IsBase = true };
}
