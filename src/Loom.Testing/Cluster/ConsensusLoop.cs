using Loom.Raft;
using Loom.Raft.Host;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.State;

namespace Loom.Testing.Cluster;

/// <summary>
/// Runs all members step by step on the caller's thread, until a call has its result and the cluster is at rest. Use it
/// only under the cluster's lock.
/// </summary>
/// <remarks>
/// Consensus needs timeouts, but a test must neither wait for them nor depend on the speed of its machine. So consensus
/// has its own simulated time, which passes only in this loop, and is separate from the test's clock. An election
/// timeout of seconds then takes no real time and expires no lease, and a slow machine causes no timeout.
/// </remarks>
internal sealed class ConsensusLoop(RaftNodeOptions options, int voters)
{
    /// <summary>
    /// The least simulated time that passes each time the loop has let the members work, in nanoseconds. Time must
    /// always pass, or the loop would never reach its time limit.
    /// </summary>
    private const long Round = 10_000;

    private const long NanosecondsPerTick = 100;
    private const long MaxMilliseconds = long.MaxValue / TimeSpan.TicksPerMillisecond;

    private readonly long electionTimeout = options.ElectionTimeout.Ticks * NanosecondsPerTick;

    public MemoryNetwork Network { get; } = new();

    public LeaseTime LeaseTime { get; } = new();

    /// <summary>
    /// The simulated time that Raft's timeouts count, in nanoseconds. It is separate from the test's clock.
    /// </summary>
    public long Now { get; private set; } = 1_000_000_000;

    /// <summary>
    /// The deadline of a request that starts now, in the simulated time of Raft's timeouts (<c>Now</c>).
    /// </summary>
    public long Deadline => Now + (options.RequestTimeout.Ticks * NanosecondsPerTick);

    /// <summary>The member that is the leader and reaches a quorum, or null if there is none.</summary>
    public SteppedMember? Leader =>
        Network.Members.FirstOrDefault(member => HasQuorum(member) && member.Board.Status.Role == ReplicaRole.Leader);

    /// <summary>
    /// Runs the members after a start or a fault, until each has noticed it, and a quorum has a leader.
    /// </summary>
    public void Settle(bool afterFault)
    {
        Network.Reconnect();

        // A member reports a missing voter only after some election timeouts.
        long until = Now + (afterFault ? 4 * electionTimeout : 0);
        Run(() => Now >= until);
    }

    /// <summary>
    /// Passes a call to a member, and runs all members until <paramref name="isDone"/> returns true and those in the
    /// quorum have applied the leader's whole log.
    /// </summary>
    public void Ask(SteppedMember member, ReplicaEvent call, Func<bool> isDone)
    {
        member.Post(call);
        Run(isDone);
    }

    /// <summary>
    /// Passes a request to a member, runs the members until it is answered, and returns its response.
    /// </summary>
    /// <exception cref="RaftException">The member has responded with an error.</exception>
    public T Ask<T>(SteppedMember member, Call<T> call, ReplicaEvent request)
    {
        ValueTask<T> response = call.Task;
        Ask(member, request, () => response.IsCompleted);
        return response.GetAwaiter().GetResult();
    }

    /// <summary>Proposes a write at a member, and runs the members until it has a result.</summary>
    /// <exception cref="RaftException">The member has responded with an error.</exception>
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
    /// Lets up to <paramref name="ticks"/> of the test's clock pass for the leases, but only until the next lease is
    /// due, and expires what is due. Without a leader the leases stand still, as in a real cluster (rule T5).
    /// </summary>
    /// <param name="ticks">The most time that may pass.</param>
    /// <param name="date">The test's date before that time, by which leases with a deadline end (rule T9).</param>
    /// <returns>How many ticks have passed.</returns>
    public long Pass(long ticks, DateTimeOffset date)
    {
        if (Leader is not { } leader)
        {
            return ticks;
        }

        StateGeneration state = leader.Machine.Current;
        long untilExpiry = (state.NextLeaseExpiry - LeaseTime.Now) / NanosecondsPerTick;
        long millisecondsLeft = Math.Min(
            state.NextLeaseDeadline - Math.Max(0, date.ToUnixTimeMilliseconds()),
            MaxMilliseconds
        );
        ticks = Math.Clamp(Math.Min(untilExpiry, millisecondsLeft * TimeSpan.TicksPerMillisecond), 1, ticks);
        LeaseTime.Pass(ticks * NanosecondsPerTick);
        long reached = date.AddTicks(ticks).ToUnixTimeMilliseconds();
        long term = leader.Board.Status.Term;
        while (
            leader.Machine.Current is var now
            && (now.NextLeaseExpiry <= LeaseTime.Now || now.NextLeaseDeadline <= reached)
        )
        {
            byte[] payload = CommandWriter.Encode(LeaseExpiry.Next(leader.Machine, term, LeaseTime.Now, reached));

            // An alarm of the cluster may refuse this entry. The leases then stay, as in a real cluster.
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

    /// <summary>
    /// Returns whether the members of the quorum have applied their leader's whole log, and all other members know that
    /// they have no quorum.
    /// </summary>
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
