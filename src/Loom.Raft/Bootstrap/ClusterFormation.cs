using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Gets this member into a cluster, and decides in each handshake what this member says about itself and whether the
/// peer may connect (rules E1 and N5).
/// </summary>
/// <remarks>
/// <para>A member has <i>formed</i> once its directory belongs to a cluster. Until then, <see cref="InitialAgreement"/>
/// can form a new cluster with the other listed members, <see cref="Rejoin"/> can join an existing one, and
/// <see cref="FormedClusters"/> says which of the two is allowed. Afterwards, <see cref="Admission"/> decides which
/// peers may connect. A <i>hello</i> is what one side says in a handshake.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>No member votes or campaigns before the initial configuration is agreed.</item>
/// <item>Channels exist only between two formed members with the same cluster id.</item>
/// <item>The threads of the transport and of the host call this class. One lock guards its state and its helpers, and
/// nothing waits while it holds that lock.</item>
/// </list>
/// </remarks>
internal sealed class ClusterFormation : IPeerGate
{
    private readonly object gate = new();
    private readonly LocalMemberState localState;
    private readonly InitialAgreement agreement;
    private readonly Rejoin rejoin;
    private readonly OwnCluster cluster;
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
    private readonly MemberProof proof;
    private readonly Signal changed;

    /// <summary>
    /// Why the host's check does not let this member form a cluster. It is null if the check has passed, or if there is
    /// none.
    /// </summary>
    private string? refusal;

    /// <summary>Creates the state of a member that has just opened its data directory.</summary>
    /// <param name="identity">The directory's identity. It must be flushed already, because what a hello says must
    /// survive a crash (rule E1). The exception is a temporary identity that stands in for a damaged or outdated
    /// directory.</param>
    /// <param name="process">The random number of this process. Peers use it to recognize a second process that runs on
    /// a copy of the directory.</param>
    /// <param name="initial">The listed members if this member has not formed, and otherwise the configuration at the
    /// base of its log.</param>
    /// <param name="localState">What the directory holds, and what the options say.</param>
    /// <param name="isUp">Returns whether a peer's control connection is open. That distinguishes a member that is
    /// already running from one whose directory was emptied.</param>
    /// <param name="changed">Is set whenever something changes that the host reads from this object.</param>
    /// <param name="log">The logger for refusals.</param>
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
        cluster = new OwnCluster(identity, initial, agreement);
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
        proof = new MemberProof(cluster);
        refusal = localState.NeedsCheck ? "looking for the backups of an earlier cluster" : null;
        agreement.Allow(MayForm);
    }

    /// <summary>
    /// A counter that grows whenever the handshakes may call for a change of the configuration
    /// (<see cref="Improved"/>), because a peer has reported something new, or another peer has given something up.
    /// </summary>
    public long Version => heard.Version + TargetsVersion;

    /// <summary>
    /// The proposed initial configuration that the host must write to disk next, or null. The host then calls
    /// <see cref="Hold"/>, and only after that is the proposal announced.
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

    /// <summary>
    /// How this directory joins a cluster that has formed without it (rule E1). It is null until that is decided, and
    /// after this member has formed.
    /// </summary>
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

    /// <summary>
    /// True if a member of an existing cluster has called this one, or has responded to it. It matters only before this
    /// member has formed.
    /// </summary>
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

    /// <inheritdoc cref="RaftNodeStatus.HeardClusterId"/>
    public ulong HeardClusterId
    {
        get
        {
            lock (gate)
            {
                return cluster.IsFormed ? 0 : formed.Own ?? 0;
            }
        }
    }

    /// <summary>
    /// True if no member with data is in sight, so that only the application's check
    /// (<c>RaftNodeOptions.FormationCheck</c>) keeps this member from forming an empty cluster.
    /// </summary>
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
    /// The evidence that this member has formed a second cluster beside its original one, and that both serve (rule
    /// N6). This member must then stop. It is null if there is no such evidence. Any thread may read it.
    /// </summary>
    public string? SecondCluster { get; private set; }

    /// <summary>
    /// The evidence that a restored or recovered cluster has replaced this member's cluster (rule H4). This member must
    /// then stop. It is null if there is no such evidence. Any thread may read it.
    /// </summary>
    public string? Successor { get; private set; }

    /// <summary>
    /// The refusal of a formed peer which says that this directory has forgotten what it promised, or no longer belongs
    /// to a member. The directory must then not take part (rule E1). It is null if no peer says so.
    /// </summary>
    public string? Accusation => responses.Accusation;

    /// <inheritdoc cref="PeerResponses.IsRemoved"/>
    public bool IsRemoved => responses.IsRemoved;

    /// <summary>
    /// True once every other voter has responded to a handshake, and so has accepted or refused this directory.
    /// </summary>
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

    /// <summary>True if every other voter has responded, and no response so far has named a leader.</summary>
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

    /// <summary>A counter that grows whenever <see cref="Targets"/> changes.</summary>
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

    /// <summary>The peers to which the transport should connect, with their addresses.</summary>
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

    /// <summary>
    /// The peers that have a new data directory, and wait to replace the member of their name (rule E1).
    /// </summary>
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

    /// <summary>True if <see cref="Problem"/> is a refused handshake, which has already been logged.</summary>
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

    /// <summary>
    /// A text that says what formation waits for, or which peer refuses this member and why. It is null if nothing is
    /// wrong.
    /// </summary>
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

    /// <summary>
    /// Records the result of the application's check of whether a new cluster may form
    /// (<c>RaftNodeOptions.FormationCheck</c>).
    /// </summary>
    /// <param name="obstacle">Why this member must not form a cluster, or null if it may.</param>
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
    /// Records that the proposed initial configuration is on disk. Every handshake announces it from now on, so the
    /// host should call the peers at once.
    /// </summary>
    public void Hold(Configuration proposal)
    {
        lock (gate)
        {
            agreement.Hold(proposal);
        }
    }

    /// <summary>
    /// Records that the agreed configuration is on disk. From now on, this member belongs to the formed cluster
    /// <paramref name="id"/>.
    /// </summary>
    public void Formed(ulong id, StartCount startsSince)
    {
        lock (gate)
        {
            cluster.Formed(id);
            self.Formed(startsSince);
        }
    }

    /// <summary>
    /// Takes over the configurations that the log holds now, in ascending order, and the log's commit index.
    /// </summary>
    /// <returns>The members whose connections must be closed: another directory than the pinned one holds the
    /// connection, their version is too old, or they must hear this member's address again.</returns>
    public IReadOnlyList<MemberId> Adopt(IReadOnlyList<ConfigurationAt> history, long commit)
    {
        lock (gate)
        {
            Member? before = cluster.Known.Current.Find(cluster.Self.Id);
            cluster.Known.Adopt(history, commit);
            addresses.Adopt(cluster.Known.Committed, cluster.Known.CommittedIndex, cluster.Known.Current);
            // A removed member is not dialled any more, so no later handshake would clear its problem.
            problems.ForgetAllBut(cluster.IsDialled);
            IReadOnlyList<MemberId> unfit = heard.TakeUnfit();
            return addresses.IsForgotten(before, cluster.Known.Current)
                ? [.. cluster.Known.Current.Members.Select(m => m.Id).Where(id => id != cluster.Self.Id)]
                : unfit;
        }
    }

    /// <summary>
    /// Sets what the next hellos say about this member: the leader with a quorum that it follows or is, and the last
    /// index of its log.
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

    /// <summary>
    /// Sets the earlier clusters that this one has replaced. From now on, a member of one of them is told so in its
    /// handshake (rule H4).
    /// </summary>
    public void Announce(IReadOnlyList<EarlierCluster> replaced)
    {
        lock (gate)
        {
            cluster.Replaced = replaced;
        }
    }

    /// <summary>
    /// Records that the peer has flushed the log up to this committed index. The peer is refused if it later comes back
    /// with less (rule E1).
    /// </summary>
    public void Acknowledged(MemberId peer, long index)
    {
        lock (gate)
        {
            memory.Acknowledged(peer, index);
        }
    }

    /// <summary>
    /// Records that the peer lacks entries that it had acknowledged, so that its next hello is refused (rule E1).
    /// Returns false if that was already recorded.
    /// </summary>
    public bool Forgot(MemberId peer)
    {
        lock (gate)
        {
            return memory.Forgot(peer);
        }
    }

    /// <summary>
    /// Returns the bytes of the file that remembers the peers' starts (<c>PeerMemory</c>), for the host to write to
    /// disk, or null if nothing needs to be written since the last call.
    /// </summary>
    public byte[]? TakePeersToWrite()
    {
        lock (gate)
        {
            return memory.TakeUnwritten();
        }
    }

    /// <summary>
    /// Returns the configuration with what the handshakes have revealed, such as the incarnations of unpinned standbys
    /// and changed URLs, or null if nothing changes. The leader proposes it. The voters stay the same, so no quorum
    /// changes (rule N5).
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

    /// <summary>
    /// Returns the protocol version that this member uses with a peer, or 0 if that peer has not been heard.
    /// </summary>
    public int VersionWith(MemberId peer)
    {
        lock (gate)
        {
            return heard.Find(peer) is { } hello ? hello.Speaks.With(ProtocolRange.Own) : 0;
        }
    }

    /// <summary>
    /// Returns the client URLs from a peer's last hello. The list is empty if that peer has not been heard.
    /// </summary>
    public IReadOnlyList<string> ClientUrlsOf(MemberId peer)
    {
        lock (gate)
        {
            IReadOnlyList<string>? ofFormed =
                !cluster.IsFormed && formed.Own is { } id ? rejoin.ClientUrlsOf(id, cluster.Find(peer)?.Name) : null;
            return ofFormed ?? heard.Find(peer)?.ClientUrls ?? [];
        }
    }

    public PeerHello Hello(MemberId to, ChannelKind channel)
    {
        lock (gate)
        {
            return self.To(to, channel) with { TokenHash = tokens.HashFor(to), Callers = proof.Callers };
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
        // This may read the member's status, which takes other locks.
        LoginNeed need = localState.Logins?.Need ?? LoginNeed.None;
        lock (gate)
        {
            if (hello.Channel == ChannelKind.Inquiry)
            {
                news = false;
                return new HelloResponse(HelloVerdict.Forming, "", self.ToInquirer(hello));
            }
            if (tokens.Respond(hello) is { } aboutToken)
            {
                news = false;
                return aboutToken;
            }
            NoteClusterOf(hello, isResponse: false);
            // A member with an older version could not decode the current configuration, so it is answered like a
            // stranger.
            bool belongs = match.Mismatch(hello) is null && validator.OfVersion(hello) is null;
            proof.Hear(hello);
            if (belongs && proof.Refuse(hello, need) is { } unproven)
            {
                news = false;
                return unproven;
            }
            (HelloVerdict verdict, string reason) = validator.Validate(hello, out news);
            if (verdict == HelloVerdict.TooOld)
            {
                NoteTooOld(hello.Name, reason);
            }
            return new HelloResponse(
                verdict,
                reason,
                belongs ? self.To(hello.From, hello.Channel) : self.ToStranger(hello)
            );
        }
    }

    /// <inheritdoc cref="PeerProblems.TooOld"/>
    public string? TooOld(MemberId peer)
    {
        lock (gate)
        {
            return problems.TooOld(peer);
        }
    }

    /// <summary>
    /// Shows in the status why a member's call was refused. Our own calls cannot find that out, because its version hangs
    /// up at a hello of a later feature level.
    /// </summary>
    private void NoteTooOld(string name, string reason)
    {
        if (
            cluster.Current.Members.FirstOrDefault(one => one.Name == name) is { } member
            && heard.LevelOf(member.Id) == 0
        )
        {
            responses.NoteProblem(member.Id, new PeerProblem(name, IsTheirs: false, reason) { IsTooOld = true });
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
            if (response is { Verdict: HelloVerdict.Unavailable, Self.From.IsNone: true })
            {
                // The peer has not said who it is, so there is nothing to conclude.
                return response;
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

    /// <summary>
    /// Notes what a hello reveals about other clusters, whose members never get a channel. An empty directory notes any
    /// cluster, because one that refuses it exists all the same (rule N6). A formed member stops only for a hello that
    /// <see cref="ClusterMatch"/> accepts as evidence.
    /// </summary>
    private void NoteClusterOf(PeerHello theirs, bool isResponse)
    {
        if (!cluster.IsFormed)
        {
            formed.Hear(theirs, isResponse);
            agreement.Allow(MayForm);
            changed.Set();
            return;
        }
        if (match.IsOfSuccessor(theirs, isResponse))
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
