using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Tells the core when a peer's silence is unusual for its link, or its connection has ended (E2). Periodic heartbeats and
/// their responses teach it each link. Any other message of the same term shows life too.
/// </summary>
internal sealed class FailureDetector(ReplicaOptions options, RaftCore core, ConsensusDriver consensus)
{
    private const long Never = long.MaxValue;

    private readonly List<Link> links = [];

    /// <summary>When <see cref="Check"/> may have work.</summary>
    public long NextDeadline { get; private set; } = Never;

    /// <summary>After the core has taken the message.</summary>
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

        (link.Term, link.BeatAt) = (core.Term, now);
        if (message.From == core.Leader || core.Role == RaftRole.Leader)
        {
            core.Inputs.MeasuredTimeout = link.Silence.Timeout;
        }

        Heard(now, message.From);
        FindNextDeadline();
    }

    /// <summary>The peer may be suspected again, if it has sent a beat in this term.</summary>
    public void Heard(long now, MemberId peer)
    {
        if (Find(peer) is { } link && link.Term == core.Term)
        {
            (link.DueAt, link.IsOverdue) = (now + TimeoutOf(link) - LastPartOf(link), false);
            NextDeadline = Math.Min(NextDeadline, link.DueAt);
        }
    }

    public void Connected(MemberId peer) => Find(peer)?.IsDisconnected = false;

    public void Disconnected(long now, MemberId peer)
    {
        Find(peer)?.IsDisconnected = true;
        consensus.Step(now, new PeerSuspected(peer, IsDisconnected: true));
    }

    /// <summary>After the messages of a step.</summary>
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
    /// A process that was held up has not listened, and messages may wait in its sockets. So the member must be awake for
    /// the last part of the timeout.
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
            (link.DueAt, link.IsOverdue) = (now + LastPartOf(link), true);
        }
    }

    /// <summary>The last messages of a dead process may come after the news of its connection.</summary>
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

        /// <summary>Of the last beat.</summary>
        public long Term { get; set; } = -1;

        public long BeatAt { get; set; }

        public long DueAt { get; set; } = Never;

        /// <summary>The last part of the timeout has begun.</summary>
        public bool IsOverdue { get; set; }

        public bool IsDisconnected { get; set; }
    }
}
