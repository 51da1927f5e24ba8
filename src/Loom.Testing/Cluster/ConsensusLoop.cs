using Loom.Raft;
using Loom.Raft.Host;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Store.Commands;

namespace Loom.Testing.Cluster;

/// <summary>
/// Steps all members on the caller's thread, until the call has its result and the cluster is at rest.
/// Consensus has a time of its own, which passes only in here. So a timeout of seconds takes no real time, and a slow
/// machine causes none. Used under the cluster's lock.
/// </summary>
internal sealed class ConsensusLoop(RaftNodeOptions options, int voters)
{
    /// <summary>The time of one round of steps, ns. Time must pass, or no limit would end a run.</summary>
    private const long Round = 10_000;

    private const long NanosecondsPerTick = 100;
    private const int LeasesPerEntry = 250;
    private const int KeysPerEntry = 10_000;

    private readonly long electionTimeout = options.ElectionTimeout.Ticks * NanosecondsPerTick;

    public MemoryNetwork Network { get; } = new();

    public LeaseTime LeaseTime { get; } = new();

    /// <summary>The time of consensus, ns.</summary>
    public long Now { get; private set; } = 1_000_000_000;

    /// <summary>The deadline of a call that begins now.</summary>
    public long Deadline => Now + (options.RequestTimeout.Ticks * NanosecondsPerTick);

    /// <summary>The member that leads a quorum; null: there is none.</summary>
    public SteppedMember? Leader =>
        Network.Members.FirstOrDefault(member => HasQuorum(member) && member.Board.Status.Role == ReplicaRole.Leader);

    /// <summary>After a start or a fault: returns when every member has noticed it, and a quorum has a leader.</summary>
    public void Settle(bool afterFault)
    {
        Network.Reconnect();

        // A member reports a missing voter only after some election timeouts.
        long until = Now + (afterFault ? 4 * electionTimeout : 0);
        Run(() => Now >= until);
    }

    /// <summary>Gives a call to a member, and returns when <paramref name="isDone"/> says so.</summary>
    public void Ask(SteppedMember member, ReplicaEvent call, Func<bool> isDone)
    {
        member.Post(call);
        Run(isDone);
    }

    /// <exception cref="RaftException">The response of the member.</exception>
    public T Ask<T>(SteppedMember member, Call<T> call, ReplicaEvent request)
    {
        ValueTask<T> response = call.Task;
        Ask(member, request, () => response.IsCompleted);
        return response.GetAwaiter().GetResult();
    }

    /// <exception cref="RaftException">The response of the member.</exception>
    public ProposalResult Propose(
        SteppedMember member,
        ReadOnlyMemory<byte> payload,
        bool isReserved,
        ClientProposal? client = null
    )
    {
        Call<ProposalResult> call = member.Calls.Proposals.Rent();
        return Ask(
            member,
            call,
            new ProposalRequested(new ProposalRequest(payload, Deadline, isReserved, call) { Client = client })
        );
    }

    /// <summary>
    /// Lets at most so many ticks of the test's clock pass, up to the end of the next lease, and ends what is due.
    /// Without a leader the leases stand still, as in a real cluster (T5). Returns the ticks that have passed.
    /// </summary>
    public long Pass(long ticks)
    {
        if (Leader is not { } leader)
        {
            return ticks;
        }

        ticks = Math.Clamp((leader.Machine.Current.NextLeaseExpiry - LeaseTime.Now) / NanosecondsPerTick, 1, ticks);
        LeaseTime.Pass(ticks * NanosecondsPerTick);
        while (leader.Machine.Current.NextLeaseExpiry <= LeaseTime.Now)
        {
            List<long> due = leader.Machine.ReadLeases(
                (leases, _) => leases.Due(LeaseTime.Now, LeasesPerEntry, KeysPerEntry)
            );
            due.Sort();
            byte[] payload = CommandWriter.Encode(new LeaseExpireCommand(leader.Board.Status.Term, due));

            // An alarm may refuse it. Then the leases stay, as in a real cluster.
            if (Propose(leader, payload, isReserved: true).Outcome.Code != 0)
            {
                break;
            }
        }

        return ticks;
    }

    private void Run(Func<bool> isDone)
    {
        long limit = Deadline + (1000 * electionTimeout);
        while (Now < limit)
        {
            long due = Network.Members.Min(member => member.DueAt);
            if (due > Now && isDone() && IsAtRest())
            {
                return;
            }

            Now = Math.Clamp(due, Now + Round, Now + Round + electionTimeout);
            foreach (SteppedMember member in Network.Members.Where(member => member.DueAt <= Now))
            {
                member.Step(Now, Network);
            }
        }

        throw new InvalidOperationException(
            "The members of the test cluster did not come to rest. This is a bug in Loom: please report it with the test."
        );
    }

    /// <summary>The members of a quorum have applied their leader's log, and all others know that they have none.</summary>
    private bool IsAtRest()
    {
        foreach (SteppedMember member in Network.Members.Where(member => !member.IsDead))
        {
            member.Publish();
        }

        RaftNodeStatus? leader = Leader?.Board.Status;
        return Network.Members.All(member =>
            !member.Runs || (HasQuorum(member) ? Follows(member.Board.Status, leader) : member.Board.Status.NoQuorum)
        );
    }

    private static bool Follows(RaftNodeStatus member, RaftNodeStatus? leader) =>
        leader is not null
        && !member.NoQuorum
        && member.Leader == leader.MemberId
        && member.AppliedIndex == leader.LastIndex;

    private bool HasQuorum(SteppedMember member) => Hears(member) && 2 * Network.Members.Count(Hears) > voters;

    private bool Hears(SteppedMember member) => Network.IsOnline(member) && member.Id != Network.Deaf;
}
