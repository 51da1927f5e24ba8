using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;

namespace Loom.Testing.Cluster;

/// <summary>
/// The network between the members. It delivers each message at once and in order, or drops it. It queues nothing, so
/// it needs no bound. Use it only under the cluster's lock.
/// </summary>
internal sealed class MemoryNetwork
{
    private readonly List<SteppedMember> members = [];
    private readonly HashSet<MemberId> cut = [];
    private readonly HashSet<(SteppedMember From, SteppedMember To)> channels = [];

    /// <summary>The members, each as it was last started. A member that was killed stays in this list.</summary>
    public IReadOnlyList<SteppedMember> Members => members;

    /// <summary>
    /// A member that receives nothing, although what it sends still arrives. The default value means none.
    /// </summary>
    public MemberId Deaf { get; set; }

    /// <summary>Adds a member that has just started. It replaces an earlier instance with the same id.</summary>
    public void Attach(SteppedMember member)
    {
        members.RemoveAll(former => former.Id == member.Id);
        members.Add(member);
    }

    public void Cut(MemberId member) => cut.Add(member);

    public void Heal(MemberId member) => cut.Remove(member);

    /// <summary>Returns whether a member is running, and is not cut off.</summary>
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

    /// <summary>
    /// Tells the members which connections have closed or opened since the last call, as a real transport does.
    /// </summary>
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
