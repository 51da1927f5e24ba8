using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Who this member is to its peers, and who they are to it (E1, N5). The transport's threads and the host's ask here:
/// everything is under one lock, and nothing in it waits.
/// Before the cluster is formed, the <see cref="InitialAgreement"/> and <see cref="Rejoin"/> decide how this member
/// gets into one, and <see cref="FormedClusters"/> says which of the two may. No member votes or campaigns before the initial configuration is agreed.
/// Afterwards <see cref="Admission"/> decides which peers may connect.
/// </summary>
/// <remarks>Channels exist only between two formed members of one cluster id.</remarks>
internal sealed class ClusterFormation : IPeerGate
{
    private readonly object gate = new();
    private readonly LocalMemberState localState;
    private readonly InitialAgreement agreement;
    private readonly Rejoin rejoin;
    private readonly ClusterView cluster;
    private readonly ClusterMatch match;
    private readonly PeerMemory memory;
    private readonly MemberAddresses addresses;
    private readonly VoterAddresses directions;
    private readonly HeardPeers heard;
    private readonly HandshakeValidator validator;
    private readonly PeerResponses responses;
    private readonly PeerProblems problems;
    private readonly OwnHello self;
    private readonly FormedClusters formed;
    private readonly TokenExchange tokens;
    private readonly Signal changed;

    /// <summary>Why the host's check has not let this member form a cluster; null: it has, or there is none.</summary>
    private string? refusal;

    /// <param name="identity">Already flushed (E1), unless it only stands in: what is said in a hello is kept.</param>
    /// <param name="process">Random number of this life of the process: tells a second process with a copy of the
    /// directory from this one.</param>
    /// <param name="initial">Forming: the list. Formed: the configuration at the base of the log.</param>
    /// <param name="localState">What the directory holds.</param>
    /// <param name="isUp">Whether a peer's control channel is up: tells "already running" from "its directory was
    /// emptied".</param>
    /// <param name="changed">Set whenever something that the host looks at changes.</param>
    /// <param name="log">Where refusals go.</param>
    public ClusterFormation(
        MemberIdentity identity,
        ulong process,
        Configuration initial,
        LocalMemberState localState,
        Func<MemberId, bool> isUp,
        Signal changed,
        ILogger log
    )
    {
        this.localState = localState;
        this.changed = changed;
        memory = localState.Memory;
        agreement = new InitialAgreement(identity, initial, localState.Proposal, localState.FormsWithStandbys)
        {
            Settings = localState.FirstSettings,
        };
        rejoin = new Rejoin(identity, localState.Self, localState.Seeking);
        cluster = new ClusterView(identity, initial, agreement);
        if (identity.IsFormed)
        {
            cluster.Known.Adopt(localState.Configurations, localState.Commit);
        }
        match = new ClusterMatch(cluster, localState.Seeking);
        addresses = new MemberAddresses(
            identity,
            localState.Listed,
            cluster.Known.Current,
            localState.Configurations.Count > 0 ? localState.Configurations[^1].Index : 0,
            log
        );
        addresses.Adopt(cluster.Known.Committed, cluster.Known.CommittedIndex, cluster.Known.Current);
        directions = new VoterAddresses(cluster, localState.Guide);
        heard = new HeardPeers(cluster, agreement, rejoin, memory, addresses, isUp, changed);
        validator = new HandshakeValidator(cluster, match, new Admission(cluster, memory, isUp), heard);
        problems = new PeerProblems(log);
        responses = new PeerResponses(cluster, match, validator, rejoin, problems, changed);
        self = new OwnHello(cluster, agreement, addresses, localState, process);
        formed = new FormedClusters(cluster, match, localState.Listens);
        tokens = new TokenExchange(cluster, localState.Seeking);
        refusal = localState.NeedsCheck ? "looking for the backups of an earlier cluster" : null;
        agreement.Allow(MayForm);
    }

    /// <summary>
    /// Grows when the configuration may have to hold something else: a peer said it, or another one gave it up.
    /// </summary>
    public long Version => heard.Version + TargetsVersion;

    /// <summary>
    /// The proposal that should be on disk and is not: the host writes it down and calls <see cref="Hold"/>; only then
    /// it is announced.
    /// </summary>
    public Configuration? Wanted
    {
        get
        {
            lock (gate)
            {
                return !cluster.IsFormed && !localState.Seeking ? agreement.Wanted : null;
            }
        }
    }

    /// <summary>The initial configuration once it is agreed, or null.</summary>
    public Configuration? Decided
    {
        get
        {
            lock (gate)
            {
                return cluster.IsFormed ? cluster.Initial
                    : localState.Seeking ? null
                    : agreement.Decided;
            }
        }
    }

    /// <summary>Not formed: how this directory joins the cluster that has formed without it (E1), or null.</summary>
    public JoinDecision? Joining
    {
        get
        {
            lock (gate)
            {
                return !cluster.IsFormed && (localState.Seeking || agreement.Decided is null) && formed.Chosen is { } id
                    ? rejoin.DecisionFor(id)
                    : null;
            }
        }
    }

    /// <summary>Not formed: a member of a cluster has called this one, or has responded to it.</summary>
    public bool HasHeardOfCluster
    {
        get
        {
            lock (gate)
            {
                return formed.Own is not null || formed.Obstacle is not null;
            }
        }
    }

    /// <summary>Only the host's check keeps this member from forming an empty cluster: no member with data is in sight.</summary>
    public bool AwaitsCheck
    {
        get
        {
            lock (gate)
            {
                return refusal is not null
                    && !cluster.IsFormed
                    && !localState.Seeking
                    && formed.MayForm(agreement.HeldId)
                    && agreement.AreAllEmpty;
            }
        }
    }

    /// <inheritdoc cref="TokenExchange.Learned"/>
    public string? LearnedToken => tokens.Learned;

    /// <summary>
    /// What shows that this member's cluster is a second one, and that both serve (N6). Then this member must end. Null:
    /// nothing does. Any thread may read it.
    /// </summary>
    public string? SecondCluster { get; private set; }

    /// <summary>
    /// What shows that a restored or recovered cluster has taken the place of this member's (H4). Then this member must end.
    /// It is null if nothing does. Any thread may read it.
    /// </summary>
    public string? Successor { get; private set; }

    /// <summary>
    /// A formed peer says that this directory has forgotten what it promised, or belongs to no member any more. Then
    /// this directory must not take part (E1). Null: no peer says so.
    /// </summary>
    public string? Accusation => responses.Accusation;

    /// <inheritdoc cref="PeerResponses.IsRemoved"/>
    public bool IsRemoved => responses.IsRemoved;

    /// <summary>Every other voter has said what it thinks of this directory.</summary>
    public bool AllResponded
    {
        get
        {
            lock (gate)
            {
                return cluster.Known.Current.Voters.All(id => id == cluster.Self.Id || responses.Has(id));
            }
        }
    }

    /// <inheritdoc cref="PeerResponses.NamedALeader"/>
    public bool HeardOfLeader => responses.NamedALeader;

    /// <summary>Every other voter has responded, and no response so far named a leader.</summary>
    public bool FoundNoLeader
    {
        get
        {
            lock (gate)
            {
                return AllResponded && !responses.NamedALeader;
            }
        }
    }

    /// <summary>Grows when <see cref="Targets"/> changes.</summary>
    public long TargetsVersion
    {
        get
        {
            lock (gate)
            {
                return cluster.Known.Version + addresses.Version + directions.Version;
            }
        }
    }

    /// <summary>Whom to connect to.</summary>
    public IReadOnlyList<PeerTarget> Targets
    {
        get
        {
            lock (gate)
            {
                return directions.Complete(cluster.Known.Targets(cluster.Self, addresses));
            }
        }
    }

    /// <inheritdoc cref="VoterAddresses.Guide"/>
    public PeerHello? Guide
    {
        get
        {
            lock (gate)
            {
                return directions.Guide;
            }
        }
    }

    /// <summary>Who waits to be taken in under the name of a member (E1).</summary>
    public IReadOnlyList<Member> Newcomers
    {
        get
        {
            lock (gate)
            {
                return [.. cluster.Known.Newcomers.Select(KnownMembers.MemberOf)];
            }
        }
    }

    /// <summary><see cref="Problem"/> is a refusal, which the log has already.</summary>
    public bool IsRefused
    {
        get
        {
            lock (gate)
            {
                return problems.Text is not null && (cluster.IsFormed || formed.Obstacle is null);
            }
        }
    }

    /// <summary>What formation waits for, or who refuses this member and why; null when nothing is wrong.</summary>
    public string? Problem
    {
        get
        {
            lock (gate)
            {
                if (((cluster.IsFormed ? null : formed.Obstacle) ?? problems.Text) is { } problem)
                {
                    return problem;
                }
                if (cluster.IsFormed)
                {
                    return cluster.Find(cluster.Self.Id) is null
                        ? "waiting to join: the leader adds this member when the one that had its name before is silent"
                        : null;
                }
                return !localState.Seeking && agreement.Decided is not null ? null
                    : formed.Own is { } id ? rejoin.WaitingFor(id)
                    : localState.Seeking ? "no member of the cluster is heard"
                    : AwaitsCheck ? refusal
                    : agreement.Waiting;
            }
        }
    }

    private bool MayForm => refusal is null && formed.MayForm(agreement.HeldId);

    /// <summary>The host's check has ended.</summary>
    /// <param name="obstacle">Why this member must not form a cluster; null: it may.</param>
    public void Checked(string? obstacle)
    {
        lock (gate)
        {
            refusal = obstacle;
            agreement.Allow(MayForm);
        }
    }

    /// <inheritdoc cref="FormedClusters.EndListening"/>
    public void EndListening()
    {
        lock (gate)
        {
            formed.EndListening();
            agreement.Allow(MayForm);
        }
    }

    /// <summary>
    /// The proposal is on disk: every hello from now on says so, and the peers should be called at once.
    /// </summary>
    public void Hold(Configuration proposal)
    {
        lock (gate)
        {
            agreement.Hold(proposal);
        }
    }

    /// <summary>The decision is on disk: from now on this member is one of a formed cluster.</summary>
    public void Formed(ulong id, StartCount startsSince)
    {
        lock (gate)
        {
            cluster.Formed(id);
            self.Formed(startsSince);
        }
    }

    /// <summary>The configurations in the log, ascending, and how far it is known to be committed.</summary>
    /// <returns>
    /// Members whose connections must end: another directory than the pinned one holds them, they are too old, or they
    /// must hear again where this member is.
    /// </returns>
    public IReadOnlyList<MemberId> Adopt(IReadOnlyList<ConfigurationAt> history, long commit)
    {
        lock (gate)
        {
            Member? before = cluster.Known.Current.Find(cluster.Self.Id);
            cluster.Known.Adopt(history, commit);
            addresses.Adopt(cluster.Known.Committed, cluster.Known.CommittedIndex, cluster.Known.Current);
            // A member that is gone is not dialled any more, so no later dial would clear its problem.
            problems.ForgetAllBut(cluster.IsDialled);
            IReadOnlyList<MemberId> unfit = heard.TakeUnfit();
            return addresses.IsForgotten(before, cluster.Known.Current)
                ? [.. cluster.Known.Current.Members.Select(m => m.Id).Where(id => id != cluster.Self.Id)]
                : unfit;
        }
    }

    /// <summary>
    /// What the next hellos say of this member: the leader that it follows or is, with a quorum, and the end of its
    /// log.
    /// </summary>
    public void Report(MemberId leading, long last)
    {
        lock (gate)
        {
            self.Report(leading, last);
            if (!leading.IsNone)
            {
                addresses.Follow();
            }
        }
    }

    /// <summary>From now on, a member of one of these earlier clusters is told that this cluster has replaced it (H4).</summary>
    public void Announce(IReadOnlyList<EarlierCluster> replaced)
    {
        lock (gate)
        {
            self.Replaced = replaced;
        }
    }

    /// <summary>The peer's log holds this entry, flushed, and it is committed (E1).</summary>
    public void Acknowledged(MemberId peer, long index)
    {
        lock (gate)
        {
            memory.Acknowledged(peer, index);
        }
    }

    /// <summary>
    /// The peer refused what it had acknowledged: its next hello is refused (E1). False: that was said already.
    /// </summary>
    public bool Forgot(MemberId peer)
    {
        lock (gate)
        {
            return memory.Forgot(peer);
        }
    }

    /// <summary>What is to be written down of the peers since the last call, or null.</summary>
    public byte[]? TakePeersToWrite()
    {
        lock (gate)
        {
            return memory.TakeUnwritten();
        }
    }

    /// <summary>
    /// The configuration as it should be after what was heard: standbys that are not pinned yet, URLs that changed. Null: as it is. The voters stay the same, so no quorum changes; the leader proposes it (N5).
    /// </summary>
    public Configuration? Improved()
    {
        lock (gate)
        {
            return heard.Improve(localState.ClientUrls);
        }
    }

    /// <inheritdoc cref="HeardPeers.LevelOf"/>
    public int LevelOf(MemberId member)
    {
        lock (gate)
        {
            return heard.LevelOf(member);
        }
    }

    /// <summary>The version of the protocol that this member speaks with another; 0: that one was not heard.</summary>
    public int VersionWith(MemberId peer)
    {
        lock (gate)
        {
            return heard.Find(peer) is { } hello ? hello.Speaks.With(ProtocolRange.Own) : 0;
        }
    }

    /// <summary>Where clients reach another member, by its own word; empty: it was not heard.</summary>
    public IReadOnlyList<string> ClientUrlsOf(MemberId peer)
    {
        lock (gate)
        {
            return heard.Find(peer)?.ClientUrls ?? [];
        }
    }

    public PeerHello Hello(MemberId to, ChannelKind channel)
    {
        lock (gate)
        {
            return self.To(to, channel) with { TokenHash = tokens.HashFor(to) };
        }
    }

    public IReadOnlyList<string> UrlsOf(string name)
    {
        lock (gate)
        {
            return cluster.Known.UrlsOf(name);
        }
    }

    public HelloResponse Validate(PeerHello hello, out bool news)
    {
        lock (gate)
        {
            if (tokens.Respond(hello) is { } aboutToken)
            {
                news = false;
                return aboutToken;
            }
            NoteClusterOf(hello, isResponse: false);
            // To an older member, today's configuration would be bytes that it does not know.
            bool belongs = match.Mismatch(hello) is null && validator.OfVersion(hello) is null;
            (HelloVerdict verdict, string reason) = validator.Validate(hello, out news);
            return new HelloResponse(
                verdict,
                reason,
                belongs ? self.To(hello.From, hello.Channel) : self.ToStranger(hello)
            );
        }
    }

    public HelloResponse OnResponse(MemberId peer, HelloResponse response)
    {
        lock (gate)
        {
            if (response.Verdict == HelloVerdict.Token)
            {
                tokens.Hear(peer, response.Reason);
                changed.Set();
                return response with { Verdict = HelloVerdict.Forming, Reason = "" };
            }
            NoteClusterOf(response.Self, isResponse: true);
            if (match.IsOfFormed(response.Self))
            {
                directions.Hear(response.Self);
            }
            HelloResponse outcome = responses.Conclude(peer, response);
            if (outcome.Verdict == HelloVerdict.Accepted)
            {
                addresses.Reached(peer, response.DialledAt);
            }
            return outcome;
        }
    }

    /// <summary>Before the peer is let in or refused: a cluster that refuses this member exists all the same (N6).</summary>
    private void NoteClusterOf(PeerHello theirs, bool isResponse)
    {
        if (!cluster.IsFormed)
        {
            formed.Hear(theirs, isResponse);
            agreement.Allow(MayForm);
            changed.Set();
            return;
        }
        if (match.IsOfSuccessor(theirs))
        {
            Successor ??=
                $"{theirs.Name} is in the cluster {theirs.ClusterId:x}, which was restored or recovered from {cluster.Id:x}";
            changed.Set();
        }
        if (!isResponse && self.HasLeader && match.IsOfFirstCluster(theirs))
        {
            SecondCluster ??=
                $"{theirs.Name} of the cluster {theirs.ClusterId:x} knows {cluster.Self.Name} with another data directory, and that cluster has a leader";
            changed.Set();
        }
    }
}
