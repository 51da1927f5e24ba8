using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.Raft.Proposals;
using Loom.Simulation.Checkers;
using Loom.Simulation.Engine;
using Loom.Store.Commands;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Groups of transactions on a few keys (X4). Each transaction reads two keys, from the earlier writes of its group or
/// from a replica that may be behind. Its write says what it has read, so that <see cref="GroupChecker"/> can check that.
/// </summary>
internal sealed class GroupTraffic(SimCluster cluster, SimRandom random)
    : Traffic(cluster, random, cluster.Swarm.GroupEvery)
{
    private int lastId;

    protected override (Command Command, Action<ProposalCompletion> Completed) Draw(ISimReplica member)
    {
        EarlierWrites earlier = new();
        List<Transaction> transactions = [];
        for (long count = Random.Between(2, 6); transactions.Count < count; )
        {
            transactions.Add(Build(member, earlier));
        }

        return (new TransactionCommand(TransactionGroup.Of(transactions)), completion =>
            Cluster.ApplyLog.Groups.Completed(transactions, completion)
        );
    }

    private Transaction Build(ISimReplica member, EarlierWrites earlier)
    {
        ReadSet reads = new();
        int written = (int)Random.Between(0, GroupChecker.Keys - 1);
        int other = (int)Random.Between(0, GroupChecker.Keys - 1);
        GroupChecker.Write write = new(++lastId, written, Read(written), other, Read(other));
        Transaction transaction = new(reads.Conditions, [write.ToPut()], []);
        earlier.Add(transaction, 0);
        return transaction;

        int Read(int number)
        {
            KeyRange key = KeyRange.Single(GroupChecker.KeyOf(number));
            if (!earlier.TryGet(key, out KeyValue? pair))
            {
                IReadOnlyList<KeyValue> stored = ReadStored(member, key);
                reads.Add(key, stored, stored.Count, 0);
                pair = stored.SingleOrDefault();
            }

            return pair is null ? 0 : Workload.ValueOf(pair.Value.Span);
        }
    }

    /// <summary>A replica that cannot serve the key gives the stalest answer of all: that it was never written.</summary>
    private static IReadOnlyList<KeyValue> ReadStored(ISimReplica member, KeyRange key)
    {
        try
        {
            return member.Range(new RangeQuery(key)).KeyValues;
        }
        catch (LoomException)
        {
            return [];
        }
    }
}
