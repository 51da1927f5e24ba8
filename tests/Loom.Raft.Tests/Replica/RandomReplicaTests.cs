using System.Globalization;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// Random faults on the whole path: isolation, lost messages, kills with power loss, short deadlines, shared entries; on request logs
/// that keep little, so that who was away for a moment needs a snapshot, and checkpoints that turn out to be damaged.
/// What each caller was told must be true (P3), every write applies at most once (P1), every barrier sees what was
/// acknowledged before it (R1), all replicas agree at every index (S5), and the order of indexes holds after every step
/// (L9).
/// </summary>
public sealed class RandomReplicaTests
{
    /// <summary>LOOM_SEEDS=500 for a long run.</summary>
    private static readonly int Count = int.Parse(
        Environment.GetEnvironmentVariable("LOOM_SEEDS") ?? "12",
        CultureInfo.InvariantCulture
    );

    [TestCaseSource(nameof(Seeds))]
    [Category(Tier.Slow)]
    public void What_callers_are_told_is_true(int seed) => new Run(seed, snapshots: false).Play();

    [Test]
    [Category(Tier.Slow)]
    public void What_callers_are_told_is_true_where_logs_are_cut_and_states_installed()
    {
        int installed = 0;
        int restored = 0;
        for (int seed = 1; seed <= 2 * Count; seed++)
        {
            Run run = new(seed, snapshots: true);
            try
            {
                run.Play();
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"seed {seed}: {e.Message}", e);
            }

            installed += run.Installed;
            restored += run.Restored;
        }

        TestContext.Out.WriteLine($"{installed} states installed, {restored} lives began with a checkpoint");
        Assert.That(installed, Is.GreaterThan(2 * Count));
        Assert.That(restored, Is.GreaterThan(2 * Count));
    }

    private static IEnumerable<int> Seeds() => Enumerable.Range(1, Count);

    private sealed class Run
    {
        private readonly SeededRandom random;
        private readonly ReplicaCluster cluster;
        private readonly List<(ReplicaNode Node, ProposalRequest Request, int Part)> writes = [];
        private readonly List<ReplicaNode> lives = [];
        private readonly List<long> acknowledged = [];
        private readonly bool snapshots;
        private long lossPercent;

        public Run(int seed, bool snapshots)
        {
            this.snapshots = snapshots;
            random = new SeededRandom((ulong)seed);
            cluster = new ReplicaCluster(
                voters: 3,
                standbys: 1,
                o =>
                    snapshots
                        ? o with
                        {
                            SnapshotCatchUpEntries = 1 + random.Below(8),
                            SnapshotCatchUpBytes = 30 + random.Below(1000),
                            MaxRetainedBytes = 30 + random.Below(1000),
                            MaxPinnedBytes = random.Below(4000),
                        }
                        : o,
                maxSessions: seed % 3 == 0 ? 3 : 4096
            )
            {
                CheckpointEvery = snapshots ? 2 + (seed % 4) : 0,
                TransferTime = () => random.Below(200),
            };
            cluster.Lose = (_, _, _) => random.Below(100) < lossPercent;
            lives.AddRange(cluster.Nodes);
            foreach (ReplicaNode node in lives)
            {
                Watch(node);
            }
        }

        public int Installed => lives.Sum(n => n.Installed);

        public int Restored { get; private set; }

        public void Play()
        {
            for (int i = 0; i < 250; i++)
            {
                Act();
                cluster.Run(random.Below(60));
            }

            Recover();
            Check();
        }

        private void Act()
        {
            ReplicaNode node = cluster.Nodes[random.Below(cluster.Nodes.Length)];
            switch (random.Below(40))
            {
                case 0:
                    cluster.Isolate(random.Below(2) == 0 ? node : cluster.Leader ?? node);
                    break;
                case < 4:
                    cluster.Heal();
                    break;
                case 4 when cluster.Nodes.All(n => n.Alive):
                    cluster.Kill(random.Below(2) == 0 ? node : cluster.Leader ?? node);
                    break;
                case < 8 when !node.Alive:
                    Restart(node);
                    break;
                case 8:
                    lossPercent = random.Below(3) * 12;
                    break;
                case < 16 when node.Alive:
                    node.Read(50 + random.Below(3000));
                    break;
                default:
                    if (node.Alive)
                    {
                        Write(node, count: 1 + (int)(random.Below(2) * random.Below(5)));
                    }

                    break;
            }
        }

        private void Write(ReplicaNode node, int count)
        {
            ProposalRequest request = node.Share(writes.Count, count, 20 + random.Below(4000));
            writes.AddRange(Enumerable.Range(0, count).Select(part => (node, request, part)));

            // One of the recent callers stops waiting.
            (ReplicaNode at, request, int left) = writes[^(1 + (int)random.Below(Math.Min(12, writes.Count)))];
            if (at.Alive && random.Below(3) == 0)
            {
                at.Handle(new ProposalAbandoned(request, left));
            }
        }

        private void Restart(ReplicaNode dead)
        {
            dead.Machine.Disk.NewestIsDamaged = snapshots && random.Below(5) == 0;
            ReplicaNode node = cluster.Restart(dead);
            Restored += node.Replica.Applied > 0 ? 1 : 0;
            lives.Add(node);
            Watch(node);
        }

        private void Watch(ReplicaNode node)
        {
            node.AcknowledgedCount = () => acknowledged.Count;
            node.Acknowledged = acknowledged.Add;
            node.ReadDone = (count, index) =>
            {
                HashSet<long> seen = node.Machine.Seen.ToHashSet();
                Assert.That(
                    acknowledged.Take(count).All(seen.Contains),
                    "a barrier that misses an acknowledged write (R1)"
                );
                Assert.That(node.Replica.Applied, Is.GreaterThanOrEqualTo(index));
            };
        }

        private void Recover()
        {
            lossPercent = 0;
            foreach (ReplicaNode dead in cluster.Nodes.Where(n => !n.Alive).ToList())
            {
                Restart(dead);
            }

            cluster.Heal();
            cluster.Until(() =>
                cluster.Nodes.All(n => n.Replica.UnsettledProposals == 0)
                && writes.All(w => !w.Node.Alive || w.Node.CompletionOf(w.Request, w.Part) is not null)
                && cluster.Nodes.All(n => n.Replica.Applied == cluster.Nodes.Max(m => m.Log.LastIndex))
            );
        }

        private void Check()
        {
            List<long> seen = cluster.Nodes[0].Machine.Seen;
            Assert.That(seen, Is.Unique, "applied at most once (P1)");
            foreach (ReplicaNode node in cluster.Nodes)
            {
                Assert.That(node.Machine.Seen, Is.EqualTo(seen));
                Assert.That(node.Replica.Failure, Is.Null);
            }

            foreach ((ReplicaNode node, ProposalRequest request, int part) in writes)
            {
                if (node.CompletionOf(request, part) is not { } told)
                {
                    continue;
                }

                long number = (long)told.Caller!;
                int place = seen.IndexOf(number) + 1;
                if (told.Succeeded)
                {
                    Assert.That(place, Is.Positive, $"acknowledged and lost: {number}");
                    Assert.That(told.Result.Outcome, Is.EqualTo(new Outcome(0, 0, place, number)), "its own (P7)");
                    Assert.That(told.Result.Result, Is.Null.Or.EqualTo($"answer {number}"));
                }
                else if (told.Known == WriteOutcome.NotApplied)
                {
                    Assert.That(place, Is.Zero, $"NotApplied and applied: {number}");
                }
            }

            SortedDictionary<long, UInt128> hashes = new();
            foreach ((long index, UInt128 hash) in lives.SelectMany(n => n.Hashes))
            {
                hashes.TryAdd(index, hash);
                Assert.That(hashes[index], Is.EqualTo(hash), $"state at index {index} (S5)");
            }

            Assert.That(acknowledged, Has.Count.GreaterThan(20), "the run did something");
        }
    }
}
