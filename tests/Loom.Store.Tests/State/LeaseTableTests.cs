using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.State;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.State;

internal sealed class LeaseTableTests
{
    private static readonly AllLeases Some = new([new(9, 5, 100), new(-3, 5, 200), new(4, 5, 200)]);

    private static readonly AllLeases Owned = new([
        new(9, 5, 100, "bob") { Traits = LeaseTraits.Reserved },
        new(-3, 5, 200) { Traits = LeaseTraits.EndsWithKeys },
        new(4, 5, 200, "ann"),
        new(5, 5, 200, "bob"),
    ]);

    [Test]
    public void Leases_survive_their_bytes()
    {
        Assert.That(AllLeases.Decode(Bytes(Some)).InOrder, Is.EqualTo(Some.InOrder));
        Assert.That(AllLeases.Decode(Bytes(Owned)).InOrder, Is.EqualTo(Owned.InOrder));
    }

    /// <summary>
    /// Goal: no user takes all leases, however many try. Method: one takes what he gets, then another.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void A_user_may_have_no_more_leases_than_are_free()
    {
        LeaseTable table = new();
        int[] taken = [.. ((string[])["ann", "bob", "eve"]).Select(user => Take(table, user))];
        Assert.That(taken, Is.EqualTo(new[] { 250_000, 125_000, 62_500 }));
        Assert.That((table.HasRoom("new"), table.HasRoom(null), table.HasRoom("ann")), Is.EqualTo((true, true, false)));
        for (int id = 1; id <= 250_000; id++)
        {
            table.End(id);
        }

        Assert.That(table.HasRoom("ann"), Is.True);
    }

    [Test]
    public void A_pool_knows_its_largest_owner_after_each_change()
    {
        LeasePool pool = new();
        int[] leases = new int[3];
        Random random = new(1);
        for (int i = 0; i < 2000; i++)
        {
            int user = random.Next(leases.Length);
            int change = leases[user] == 0 || random.Next(5) < 2 ? 1 : -1;
            leases[user] += change;
            pool.Add($"u{user}", change);
            Assert.That((pool.Count, pool.MostOfOneOwner), Is.EqualTo((leases.Sum(), leases.Max())));
        }
    }

    private static int Take(LeaseTable table, string user)
    {
        int taken = 0;
        while (table.HasRoom(user))
        {
            table.Set(new Lease(table.Count + 1, 5, 5, user));
            taken++;
        }

        return taken;
    }

    /// <summary>
    /// Whatever the bytes are, it is one exception and nothing else, and no allocation for a count that they do not
    /// hold.
    /// </summary>
    [Test]
    public void Bytes_that_no_version_wrote_are_refused()
    {
        byte[] good = Bytes(Some),
            owned = Bytes(Owned);
        foreach (byte[] whole in (byte[][])[good, owned])
        {
            for (int length = 0; length < whole.Length; length++)
            {
                Assert.That(
                    () => AllLeases.Decode(whole.AsSpan(0, length)),
                    Refused(RaftErrorCode.Corruption),
                    $"{length} bytes"
                );
            }
        }

        Assert.That(
            () => AllLeases.Decode([.. owned[..^2], 3, 0]),
            Refused(RaftErrorCode.Corruption),
            "an owner that is not there"
        );
        Assert.That(() => AllLeases.Decode([.. good, 0]), Refused(RaftErrorCode.Corruption));
        Assert.That(() => AllLeases.Decode([4, .. good[1..]]), Refused(RaftErrorCode.CannotOpen));
        Assert.That(() => AllLeases.Decode([2, 255, 255, 255, 255, 0, 0]), Refused(RaftErrorCode.Corruption));
        Assert.That(
            () => AllLeases.Decode(Bytes(new([new(4, 5, 200), new(-3, 5, 200)]))),
            Refused(RaftErrorCode.Corruption),
            "out of order"
        );
        Assert.That(() => AllLeases.Decode(Bytes(new([new(0, 5, 200)]))), Refused(RaftErrorCode.Corruption), "no id");
        Assert.That(
            () => AllLeases.Decode(Bytes(new([new(1, 0, 200)]))),
            Refused(RaftErrorCode.Corruption),
            "no time to live"
        );
        Assert.That(
            () => AllLeases.Decode(Bytes(new([new(1, 1, -1)]))),
            Refused(RaftErrorCode.Corruption),
            "before time began"
        );
    }

    /// <summary>Leases and records of different states must not come together in silence.</summary>
    [Test]
    public void A_table_that_contradicts_itself_is_not_loaded()
    {
        Assert.That(
            () => LeaseTable.Load(Some, [("a"u8.ToArray(), 5)]),
            Refused(RaftErrorCode.Corruption),
            "a key of no lease"
        );
        Assert.That(
            () => LeaseTable.Load(new([new(1, 5, 100), new(1, 5, 200)]), []),
            Refused(RaftErrorCode.Corruption),
            "one lease twice"
        );
        LeaseTable table = LeaseTable.Load(Some, [("b"u8.ToArray(), 4), ("a"u8.ToArray(), 4), ("c"u8.ToArray(), 9)]);
        Assert.That(table.KeysOf(4).Select(key => (char)key.Span[0]), Is.EqualTo("ab"));
        Assert.That(
            (table.Count, table.Keys, table.NextExpiry, table.LeaseOf("c"u8.ToArray())),
            Is.EqualTo((3, 3, 100, 9))
        );
    }

    [Test]
    public void What_is_due_comes_in_its_order_and_in_bounded_parts()
    {
        LeaseTable table = LeaseTable.Load(
            Some,
            [.. Enumerable.Range(0, 3).Select(i => ((ReadOnlyMemory<byte>)new[] { (byte)i }, 9L)), ("x"u8.ToArray(), 4)]
        );
        Assert.That(table.Due(99, 10, 10), Is.Empty);
        Assert.That(table.Due(100, 10, 10), Is.EqualTo(new long[] { 9 }));
        Assert.That(table.Due(200, 10, 10), Is.EqualTo(new long[] { 9, -3, 4 }));
        Assert.That(table.Due(200, 2, 10), Is.EqualTo(new long[] { 9, -3 }));
        Assert.That(table.Due(200, 10, 3), Is.EqualTo(new long[] { 9, -3 }), "a lease whose keys are too many waits");
        Assert.That(table.Due(200, 10, 1), Is.EqualTo(new long[] { 9 }), "but one always goes");
    }

    [Test]
    public void A_lease_that_is_longer_than_time_never_ends()
    {
        Assert.That(Lease.From(1, Lease.MaxSeconds, long.MaxValue / 2).Expiry, Is.EqualTo(long.MaxValue));
        Assert.That(Lease.From(1, 2, 5), Is.EqualTo(new Lease(1, 2, 2_000_000_005)));
        Assert.That(new Lease(1, 2, 2_000_000_005).RemainingSeconds(6), Is.EqualTo(1));
        Assert.That(new Lease(1, 2, 5).RemainingSeconds(6), Is.Zero);
    }

    private static byte[] Bytes(AllLeases leases)
    {
        WireWriter writer = new();
        leases.Encode(writer);
        Assert.That(writer.Length, Is.EqualTo(leases.EncodedBytes));
        return writer.Written.ToArray();
    }

    private static NUnit.Framework.Constraints.EqualConstraint<RaftErrorCode> Refused(RaftErrorCode code) =>
        Throws.TypeOf<RaftException>().With.Property("Code").EqualTo(code);
}
