using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>Goal: a position is in exactly the histories that have its entry (H1), and no cluster leads back (H2).</summary>
internal sealed class LineageTests
{
    private static readonly Lineage First = Lead(
        Lineage.Empty with
        {
            Cluster = 0xa,
        },
        term: 1,
        process: 11,
        entries: 100
    );

    [Test]
    public void Disks_that_went_back_repeat_term_and_index_but_no_position()
    {
        Lineage lost = Lead(First, term: 2, process: 22, entries: 50);
        Lineage again = Lead(First, term: 2, process: 33, entries: 200);

        Assert.That(again.Contains(First.Position));
        Assert.That(again.Contains(lost.Position), Is.False);
        Assert.That(again.Contains(First.Position with { Index = 101 }), Is.False, "the copy is from within a term");
        Assert.That(First.Contains(First.Position with { Index = 101 }), Is.False, "a replica that is behind");
        Assert.That(again.Contains(default));
    }

    [Test]
    public void How_entries_are_cut_into_batches_changes_nothing()
    {
        Entry[] log = [.. Term(1, 1, 11, 3), .. Term(4, 3, 22, 1), .. Term(5, 4, 11, 4)];
        byte[] whole = Section(Lineage.Empty.After(log));
        for (int cut = 1; cut < log.Length; cut++)
        {
            Assert.That(Section(Lineage.Empty.After(log[..cut]).After(log[cut..])), Is.EqualTo(whole));
            Assert.That(
                Section(Lineage.Empty.After(log[..cut]).After(log)),
                Is.EqualTo(whole),
                "a source repeats entries"
            );
        }
    }

    [Test]
    public void A_position_older_than_the_kept_terms_is_not_vouched_for()
    {
        Lineage late = First;
        for (int term = 2; term <= Lineage.MaxTerms; term++)
        {
            late = Lead(late, term, process: 11, entries: 1);
        }

        Assert.That(late.Contains(First.Position));
        Assert.That(Lead(late, Lineage.MaxTerms + 1, process: 11, entries: 1).Contains(First.Position), Is.False);
    }

    [Test]
    public void A_cluster_continues_only_what_came_before_it()
    {
        Dictionary<string, Lineage> clusters = new() { ["first"] = First };
        clusters["restored"] = Restore(First, 0xb);
        clusters["again"] = Restore(First, 0xc);
        clusters["twice"] = Restore(clusters["again"], 0xd);
        clusters["copy"] = Restore(First, 0xe, isCopy: true);
        clusters["empty"] = Lead(Lineage.Empty with { Cluster = 0xf }, term: 1, process: 99, entries: 1);

        Assert.That(
            from next in clusters
            from old in clusters
            where next.Value.Ancestry.Continues(old.Value.Ancestry)
            select $"{old.Key} > {next.Key}",
            Is.EquivalentTo(["first > restored", "first > again", "first > twice", "again > twice"])
        );
        Assert.That(clusters["twice"].HadToken(0xa), "an observer keeps its token over two restores");
        Assert.That(clusters["copy"].HadToken(0xa), Is.False);
        Assert.That(clusters["twice"].HadToken(0xf), Is.False);
        Assert.That(clusters["twice"].Contains(First.Position), "so its observer has nothing to keep");
    }

    [Test]
    public void Lineage_and_position_come_back_from_their_bytes()
    {
        Lineage written = Restore(First, 0xb);
        _ = AppliedSection.Decode(Section(written), new SessionTable(), out Lineage read);

        Assert.That(read with { Terms = written.Terms, Earlier = written.Earlier }, Is.EqualTo(written));
        Assert.That(read.Terms, Is.EqualTo(written.Terms));
        Assert.That(read.Earlier, Is.EqualTo(written.Earlier));
        Assert.That(HistoryPosition.Parse(written.Position.ToString()), Is.EqualTo(written.Position));
        Assert.That(
            ((string[])["", "1.2.3", "1.2.3.4.5", "1.2.3.x"]).Select(text => HistoryPosition.Parse(text)),
            Has.All.Null
        );
    }

    private static byte[] Section(Lineage lineage) => AppliedSection.Encode(0, 0, new SessionTable(), lineage);

    private static Lineage Restore(Lineage from, ulong id, bool isCopy = false) =>
        Lead(from.Restored(from.Cluster, isCopy) with { Cluster = id }, from.Position.Term + 1, id, 10);

    /// <summary>The hash of a cluster's token is its id here.</summary>
    private static Lineage Lead(Lineage before, long term, ulong process, int entries) =>
        before.After(Term(before.Index + 1, term, process, entries, before.Cluster));

    private static Entry[] Term(long first, long term, ulong process, int entries, ulong token = 0) =>
        [
            new(first, term, EntryKind.NoOp, 0, new LeaderNote(process, LeaderNote.ProofOf(token)).Encode()),
            .. Enumerable.Range(1, entries - 1).Select(i => new Entry(first + i, term, EntryKind.Command, 0, default)),
        ];
}
