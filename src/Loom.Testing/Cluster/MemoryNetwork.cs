using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;

namespace Loom.Testing.Cluster;

/// <summary>
/// Carries messages between members at once and in order, or drops them. It holds none, so it needs no bound. Used under
/// the cluster's lock.
/// </summary>
internal sealed class MemoryNetwork
{
    private readonly List<SteppedMember> members = [];
    private readonly HashSet<MemberId> cut = [];
    private readonly HashSet<(SteppedMember From, SteppedMember To)> channels = [];

    /// <summary>The newest life of each member.</summary>
    public IReadOnlyList<SteppedMember> Members => members;

    /// <summary>What this member sends arrives, and it receives nothing.</summary>
    public MemberId Deaf { get; set; }

    /// <summary>The member takes the place of its former life.</summary>
    public void Attach(SteppedMember member)
    {
        members.RemoveAll(former => former.Id == member.Id);
        members.Add(member);
    }

    public void Cut(MemberId member) => cut.Add(member);

    public void Heal(MemberId member) => cut.Remove(member);

    /// <summary>The member runs, and is not cut off.</summary>
    public bool IsOnline(SteppedMember member) => member.Runs && !cut.Contains(member.Id);

    public void Send(MemberId from, ReplicaEffects effects)
    {
        foreach (Message message in effects.Control)
        {
            Deliver(from, message.To, new PeerMessage(message));
        }

        foreach (ForwardMessage message in effects.Forward)
        {
            Deliver(from, message.To, new PeerForward(message));
        }
    }

    /// <summary>Tells the members which connections have ended or begun since the last call, as a transport does.</summary>
    public void Reconnect()
    {
        foreach ((SteppedMember from, SteppedMember to) in channels.Where(l => !IsUp(l.From, l.To)).ToArray())
        {
            channels.Remove((from, to));
            from.Post(new PeerDisconnected(to.Id, PeerChannel.Forward));
        }

        foreach (SteppedMember from in members)
        {
            foreach (SteppedMember to in members.Where(to => to != from && IsUp(from, to) && channels.Add((from, to))))
            {
                from.Post(new PeerConnected(to.Id, PeerChannel.Forward));
            }
        }
    }

    public bool IsUp(MemberId from, MemberId to) => Find(from) is { } one && Find(to) is { } other && IsUp(one, other);

    private bool IsUp(SteppedMember from, SteppedMember to) => IsOnline(from) && IsOnline(to);

    private SteppedMember? Find(MemberId id) => members.Find(member => member.Id == id);

    private void Deliver(MemberId from, MemberId to, ReplicaEvent message)
    {
        if (to != Deaf && IsUp(from, to))
        {
            Find(to)!.Post(message);
        }
    }
}
