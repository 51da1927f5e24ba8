using Loom.Raft.Replica;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using Loom.Simulation.History;

namespace Loom.Simulation.Observers;

/// <summary>The observers of a seed: their places, the faults that aim at them, and what the second phase demands.</summary>
internal sealed class ObserverFleet(SimCluster cluster, SimRandom random)
{
    /// <summary>Each observer applies each write, so a write through each would cost the square of their number.</summary>
    private const int MostWriters = 100;

    private const long LongestFault = 4 * Ns.Second;

    private readonly SimObserver?[] places = new SimObserver?[cluster.Swarm.Observers.Count];

    private IEnumerable<SimObserver> Live => places.OfType<SimObserver>();

    private long Bound => (80 * cluster.Swarm.ElectionTimeout) + (20 * Ns.Second);

    public void Start()
    {
        for (int place = 0; place < places.Length; place++)
        {
            Join(place, random.Between(0, 6 * cluster.Swarm.ElectionTimeout));
        }

        for (int number = 0; number < cluster.Swarm.Observers.LockUsers; number++)
        {
            new LockUser(cluster, random.Split("lock user", (ulong)number), number).Start();
        }
    }

    /// <summary>Mostly the observer in the client's own place, else any. Null: that place is empty now.</summary>
    public SimObserver? For(int client, SimRandom own) =>
        places[own.Chance(0.3) ? own.Below(places.Length) : client % places.Length];

    public void Replace(SimObserver ended)
    {
        int place = Array.IndexOf(places, ended);
        places[place] = null;
        Join(place, Math.Min(random.Tail(cluster.Swarm.DownFor), LongestFault));
    }

    /// <summary>Hits one observer, or one in twenty of a large fleet. Now and then it hits the source instead.</summary>
    public void Fault(SimRandom own)
    {
        if (own.Chance(0.3))
        {
            HitSource(own);
            return;
        }

        for (int left = Math.Max(1, places.Length / 20); left > 0; left--)
        {
            if (own.Pick(places) is { } observer)
            {
                Hit(observer, own);
            }
        }
    }

    /// <summary>A write and a linearizable read through each observer, within a bounded time.</summary>
    public void Demand(string whom)
    {
        long end = cluster.Scheduler.Now + Bound;
        (SimObserver Observer, Progress Write)[] writes =
        [
            .. Live.Take(MostWriters).Select(one => (one, new Progress(cluster, one, 1000 + one.Number))),
        ];
        Array.ForEach(writes, one => one.Write.Start());
        foreach ((SimObserver observer, Progress write) in writes)
        {
            Await(end, () => write.IsDone || !observer.IsUp, () => $"write after {whom} was healed: {write.Last}");
        }

        for (List<SimObserver> left = [.. Live]; left.Count > 0; )
        {
            ClientOperation[] reads =
            [
                .. left.Select(one => new SimClient(cluster, cluster.Workload, random, 3000, 0).ReadOnce(one)),
            ];
            foreach (ClientOperation read in reads)
            {
                Await(end, () => read.Status != OperationStatus.Open, () => $"read after {whom} was healed: {read}");
            }

            left = [.. left.Where((one, at) => reads[at].Status != OperationStatus.Acknowledged)];
            cluster.Scheduler.RunUntil(cluster.Scheduler.Now + (left.Count > 0 ? cluster.Swarm.Heartbeat : 0));
            _ = left.RemoveAll(one => !one.IsUp);
        }
    }

    /// <summary>Each place has an observer that has applied all that is committed, and has settled all its writes.</summary>
    public bool HaveCaughtUp() => Array.TrueForAll(places, one => one is not null && HasCaughtUp(one));

    /// <summary>At the end: each observer holds the keys of a member, and its watches have delivered all revisions.</summary>
    public void CheckStates(SimMember witness)
    {
        RangeQuery all = new(KeyRange.All);
        RangeResult expected = witness.Range(all);
        foreach (SimObserver observer in Live)
        {
            RangeResult found = observer.Range(all);
            if (
                found.Revision != expected.Revision
                || !found.KeyValues.Select(Text).SequenceEqual(expected.KeyValues.Select(Text))
            )
            {
                throw new SimulationFailure("state", $"n{observer.Number} holds other keys than n{witness.Number}");
            }

            observer.Applier.Machine.FinishWatches();
        }

        cluster.Coverage.Observers.Calls = cluster.History.Operations.Count(one =>
            one.Member >= cluster.Members.Count && one.Status == OperationStatus.Acknowledged
        );

        static string Text(KeyValue pair) =>
            $"{Convert.ToHexString(pair.Key.Span)} {Convert.ToHexString(pair.Value.Span)} {pair.CreateRevision} {pair.ModRevision} {pair.Version} {pair.Lease}";
    }

    /// <summary>For a failure's message.</summary>
    public string Behind() =>
        string.Concat(
            Live.Where(one => !HasCaughtUp(one))
                .Take(10)
                .Select(one =>
                    $", the observer n{one.Number} is at {one.Applied} with {one.Unsettled} unsettled writes"
                )
        );

    private bool HasCaughtUp(SimObserver observer) =>
        observer.Applied == cluster.Checker.HighestCommit && observer is { Unsettled: 0, Applier.Machine.WrongAt: 0 };

    private void Await(long end, Func<bool> done, Func<string> what)
    {
        if (!done() && (cluster.Scheduler.Now >= end || !cluster.Scheduler.RunUntil(end, done)))
        {
            throw new SimulationFailure(
                "observer-stuck",
                $"within {Bound / Ns.Second} s an observer served no {what()}"
            );
        }
    }

    private void Join(int place, long delay) => cluster.Scheduler.After(delay, () =>
        {
            int number = cluster.Members.Count + (int)cluster.Coverage.Observers.Joined++;
            places[place] = new SimObserver(cluster, number, random.Split("observer", (ulong)number));
        });

    private long Duration(SimRandom own) =>
        Math.Min(own.Tail(own.Pick([cluster.Swarm.ElectionTimeout, Ns.Second])), LongestFault);

    private void Hit(SimObserver observer, SimRandom own)
    {
        int kind = own.Below(20);
        long duration = Duration(own);
        cluster.Trace.Add(observer.Number, "is hit by fault {0} for {1} ms", kind, duration / Ns.Millisecond);
        switch (kind)
        {
            case < 6:
                observer.Connection?.Closed();
                break;
            case < 10:
                cluster.Coverage.Observers.Hung++;
                observer.Pause(duration);
                break;
            case < 13:
                observer.Applier.Stall(duration);
                break;
            case < 16:
                observer.CutOff(duration);
                break;
            case < 18:
                observer.End(silently: kind == 17);
                break;
            case 18:
                observer.Post(Closing.Instance);
                break;
            default:
                observer.Applier.Machine.GoesWrong = true;
                break;
        }
    }

    private void HitSource(SimRandom own)
    {
        if (own.Pick(places)?.Connection?.Source is not { IsUp: true } source)
        {
            return;
        }

        long duration = Duration(own);
        switch (own.Below(4))
        {
            case 0:
                source.End(own.Chance(cluster.Swarm.PowerCut) ? MemberEnd.PowerCut : MemberEnd.Killed);
                break;
            case 1:
                source.Process.Pause(duration);
                break;
            default:
                // Its observers still reach it. It hears no member, and in half of the cases they still hear it.
                bool isHeard = own.Chance(0.5);
                foreach (SimMember other in cluster.Members.Where(member => member != source))
                {
                    cluster.Nemesis.CutFor(other.Number, source.Number, duration);
                    if (!isHeard)
                    {
                        cluster.Nemesis.CutFor(source.Number, other.Number, duration);
                    }
                }

                break;
        }
    }
}
