using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Tells the core that a peer may be dead, because its silence is unusually long for its link or its connection has
/// ended. So a failover need not wait for the whole election timeout (rule E2).
/// </summary>
/// <remarks>
/// It learns the usual spacing on each link from the periodic heartbeats and their responses, which are called beats
/// here. Any other message of the current term also counts as a sign of life. A wrong suspicion costs time, but never
/// safety.
/// </remarks>
internal sealed class FailureDetector(ReplicaOptions options, RaftCore core, ConsensusDriver consensus)
{
    private const long Never = long.MaxValue;

    private readonly List<Link> links = [];

    /// <summary>The time at which <see cref="Check"/> must be called at the latest, in ns.</summary>
    public long NextDeadline { get; private set; } = Never;

    /// <summary>
    /// Notes a message as a sign of life. If it is a periodic heartbeat or the response to one, the detector also
    /// learns from it how regular the link is. Call it after the core has handled the message.
    /// </summary>
    public void Received(long now, Message message)
    {
        if (message.Term != core.Term || !options.MeasuresSilence)
        {
            return;
        }

        if (message is not (Heartbeat { Plan: not null } or HeartbeatResponse { Report: not null }))
        {
            Heard(now, message.From);
            return;
        }

        Link link = Find(message.From) ?? Add(message.From);
        if (link.Term == core.Term)
        {
            link.Silence.Learn(now - link.BeatAt);
        }

        link.Term = core.Term;
        link.BeatAt = now;
        if (message.From == core.Leader || core.Role == RaftRole.Leader)
        {
            core.Inputs.MeasuredTimeout = link.Silence.Timeout;
        }

        Heard(now, message.From);
        FindNextDeadline();
    }

    /// <summary>
    /// Restarts the timeout after which a silent peer is suspected. It does nothing for a peer that has sent no
    /// periodic heartbeat, or response to one, in this term.
    /// </summary>
    public void Heard(long now, MemberId peer)
    {
        if (Find(peer) is { } link && link.Term == core.Term)
        {
            link.DueAt = now + TimeoutOf(link) - LastPartOf(link);
            link.IsOverdue = false;
            NextDeadline = Math.Min(NextDeadline, link.DueAt);
        }
    }

    public void Connected(MemberId peer) => Find(peer)?.IsDisconnected = false;

    public void Disconnected(long now, MemberId peer)
    {
        Find(peer)?.IsDisconnected = true;
        consensus.Step(now, new PeerSuspected(peer, IsDisconnected: true));
    }

    /// <summary>
    /// Reports to the core each peer whose timeout has passed. Call it after the messages of a step, which may clear a
    /// peer.
    /// </summary>
    public void Check(long now)
    {
        if (now < NextDeadline)
        {
            return;
        }

        foreach (Link link in links)
        {
            if (now >= link.DueAt)
            {
                OnTimeout(now, link);
            }
        }

        FindNextDeadline();
    }

    /// <summary>
    /// Starts the last quarter of a peer's timeout, or suspects the peer if this member was awake for that quarter. A
    /// process that was paused has not listened, and the peer's messages may be waiting in its sockets.
    /// </summary>
    private void OnTimeout(long now, Link link)
    {
        bool hasListened = link.IsOverdue && now - link.DueAt < LastPartOf(link);
        if (link.Term != core.Term)
        {
            link.DueAt = Never;
        }
        else if (hasListened)
        {
            link.DueAt = Never;
            consensus.Step(now, new PeerSuspected(link.Peer));
        }
        else
        {
            link.DueAt = now + LastPartOf(link);
            link.IsOverdue = true;
        }
    }

    /// <summary>
    /// Returns the silence after which a peer is suspected, in ns. It is very short for a disconnected peer, because
    /// the last messages of a dead process may arrive after the end of its connection, and wrongly end the suspicion.
    /// </summary>
    private long TimeoutOf(Link link) =>
        link.IsDisconnected ? options.HeartbeatInterval / 4 : Math.Min(link.Silence.Timeout, options.ElectionTimeout);

    private long LastPartOf(Link link) => TimeoutOf(link) / 4;

    private void FindNextDeadline()
    {
        NextDeadline = Never;
        foreach (Link link in links)
        {
            NextDeadline = Math.Min(NextDeadline, link.DueAt);
        }
    }

    private Link? Find(MemberId peer)
    {
        foreach (Link link in links)
        {
            if (link.Peer == peer)
            {
                return link;
            }
        }

        return null;
    }

    private Link Add(MemberId peer)
    {
        _ = links.RemoveAll(link => link.Peer != core.Leader && core.Configuration.Find(link.Peer) is null);
        links.Add(new Link(peer, new SilenceDetector(options.HeartbeatInterval)));
        return links[^1];
    }

    private sealed class Link(MemberId peer, SilenceDetector silence)
    {
        public MemberId Peer { get; } = peer;

        public SilenceDetector Silence { get; } = silence;

        /// <summary>
        /// The term of the last periodic heartbeat, or of the last response to one, that came from this peer.
        /// </summary>
        public long Term { get; set; } = -1;

        public long BeatAt { get; set; }

        public long DueAt { get; set; } = Never;

        /// <summary>
        /// True if this peer has been silent for three quarters of its timeout, so that the last quarter before a
        /// suspicion has started.
        /// </summary>
        public bool IsOverdue { get; set; }

        public bool IsDisconnected { get; set; }
    }
}
