using Loom.Store.State;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.State;

internal sealed class LeasesByExpiryTests
{
    /// <summary>
    /// Goal: the pages hold what a sorted set would, and a copy stays as it was. Method: leases come, are renewed and go
    /// at random, mostly as in a cluster: the one due next is renewed, and then is the last one.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void Pages_hold_what_a_sorted_set_holds_and_copies_stay_as_they_were()
    {
        for (int seed = 1; seed <= TestRun.Samples(20); seed++)
        {
            Random random = new(seed);
            LeasesByExpiry pages = new();
            SortedSet<Lease> model = new(Lease.ByExpiry);
            List<(AllLeases Copy, Lease[] Then)> copies = [];
            for (long id = 1; id <= 5000; id++)
            {
                // It grows, and then shrinks.
                bool grows = random.Next(5000) > id;
                for (int i = random.Next(3); i > 0 && model.Count > 0; i--)
                {
                    Lease old =
                        random.Next(3) > 0 ? model.Min : model.ElementAt(random.Next(Math.Min(500, model.Count)));
                    Assert.That(model.Remove(old), Is.True);
                    pages.Remove(old);
                    if (grows)
                    {
                        Add(old with { Expiry = id + random.Next(40) });
                    }
                }

                if (grows)
                {
                    Add(new Lease(id, 1, id + random.Next(random.Next(2) == 0 ? 1 : 4000)));
                }

                Assert.That(pages.NextExpiry, Is.EqualTo(model.Count == 0 ? long.MaxValue : model.Min.Expiry));
                if (random.Next(200) == 0)
                {
                    copies.Add((pages.All(), [.. model]));
                }
            }

            copies.Add((pages.All(), [.. model]));
            foreach ((AllLeases copy, Lease[] then) in copies)
            {
                Assert.That(copy.InOrder.SequenceEqual(then) && copy.Count == then.Length, Is.True, $"seed {seed}");
            }

            void Add(Lease lease)
            {
                model.Add(lease);
                pages.Add(lease);
            }
        }
    }
}
