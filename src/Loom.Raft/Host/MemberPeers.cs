using Loom.Raft.Bootstrap;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Holds this member's connections to the others, and the identity that it presents to them. It reflects the data
/// directory as it was when this object was created. When the directory gets another identity, a new object replaces
/// this one.
/// </summary>
internal sealed class MemberPeers
{
    private readonly HostContext context;
    private readonly MemberDirectory directory;
    private readonly Member self;

    /// <summary>Binds the listening addresses. Nothing runs until the transport is started.</summary>
    /// <exception cref="RaftException">CannotOpen: an address or a flag cannot be used.</exception>
    public MemberPeers(
        HostContext context,
        MemberDirectory directory,
        LogSummary? log,
        IPeerEvents events,
        PeerHello? guide = null
    )
    {
        this.context = context;
        this.directory = directory;
        MemberIdentity identity = directory.Identity;
        Configuration initial = log?.Configurations[0].Configuration
            ?? directory.ProposedList
            ?? InitialConfiguration.Of(context.Options, identity.Token);
        Configuration = log?.Configurations[^1].Configuration ?? initial;
        self =
            Configuration.Find(identity.Id) is { } known && (IsDescribed(known) || !IsListed(identity.Name))
                ? known
                : SelfByFlags(identity);
        CheckDatacenter();
        Formation = new ClusterFormation(
            identity,
            directory.Process,
            initial,
            StandingOf(log) with
            {
                Guide = guide,
            },
            peer => Transport!.IsUp(peer, ChannelKind.Control),
            context.Wake,
            context.PeerLog
        );
        IsAlone = Configuration.Members.Count <= 1 && Configuration.Find(identity.Id) is not null;
        Transport = OpenTransport(events);
    }

    /// <summary>The members as the directory, or else the flags, listed them when this object was created.</summary>
    public Configuration Configuration { get; }

    public string Datacenter => self.Datacenter;

    public ClusterFormation Formation { get; }

    public PeerTransport Transport { get; }

    /// <summary>True if the directory knows of no other member, so none can supply what it lacks.</summary>
    public bool IsAlone { get; }

    /// <summary>
    /// True if this member listens on a peer port. A cluster of one member needs none, but then cannot add members.
    /// </summary>
    public bool HasPort => Listened.Count > 0;

    private IReadOnlyList<string> Listened =>
        context.Options.ListenPeerUrls.Count > 0 ? context.Options.ListenPeerUrls
        : context.Options.InitialCluster.FirstOrDefault(m => m.Name == self.Name) is { PeerUrls.Count: > 0 } listed
            ? listed.PeerUrls
        : self.PeerUrls;

    /// <inheritdoc cref="PeerTransport.ProblemOf"/>
    /// <remarks>A version that is too old hangs up at our hello, so the transport sees only a closed connection.</remarks>
    public string ProblemOf(MemberId id) => Formation.TooOld(id) ?? Transport.ProblemOf(id);

    /// <summary>
    /// Updates the transport's list of peers to the members that are known now (<see cref="Formation"/>), so that it
    /// connects to them.
    /// </summary>
    /// <param name="keepFormer">True to keep the connections to former members, and false to close them.</param>
    public void Reconcile(bool keepFormer)
    {
        if (HasPort)
        {
            IReadOnlyList<PeerTarget> targets = Formation.Targets;
            Transport.Reconcile(
                keepFormer
                    ? [.. targets, .. Transport.Targets.Where(former => targets.All(target => target.Id != former.Id))]
                    : targets
            );
        }
    }

    /// <summary>
    /// Returns this member and the members whose pings it receives, as one bit for each position in the configuration.
    /// </summary>
    public ulong Heard(Configuration configuration)
    {
        ulong heard = 0;
        for (int i = 0; i < configuration.Members.Count && i < 64; i++)
        {
            MemberId id = configuration.Members[i].Id;
            heard |= id == self.Id || Transport.Hears(id) ? 1UL << i : 0;
        }
        return heard;
    }

    /// <summary>
    /// Returns the status with the state of each connection, and with the progress of an incoming snapshot.
    /// </summary>
    public RaftNodeStatus Complete(RaftNodeStatus status, SnapshotProgress? snapshot) =>
        status with
        {
            Peers = [.. status.Listed!.Members.Where(m => m.Id != status.MemberId).Select(m => PeerOf(m.Id, status))],
            Problem = Formation.Problem,
            HeardClusterId = Formation.HeardClusterId,
            Snapshot = snapshot,
            OpenPeerUrls = Transport.OpenUrls,
        };

    private PeerStatus PeerOf(MemberId id, RaftNodeStatus status)
    {
        (bool connected, double rtt) = Transport.StatusOf(id);
        PeerStatus? known = status.Peers.FirstOrDefault(p => p.Id == id);
        return new PeerStatus(
            id,
            connected,
            known?.Match ?? 0,
            double.IsNaN(rtt) ? known?.RttMilliseconds ?? double.NaN : rtt
        )
        {
            IsHeard = Transport.Hears(id),
            ProtocolVersion = Formation.VersionWith(id),
            ClientUrls = Formation.ClientUrlsOf(id),
            Problem = ProblemOf(id),
            Clock = Transport.ClockOf(id),
        };
    }

    private LocalMemberState StandingOf(LogSummary? log)
    {
        RaftNodeOptions options = context.Options;
        // A restored directory has its own list of members, like one with a proposal, so the flags no longer count.
        bool joinOnly =
            options.JoinOnly
            && !directory.Identity.IsFormed
            && directory.Proposal is null
            && directory.Restored is null;
        FirstSettings offer = new(options.FirstSettings, options.ElectionTimeout);
        LocalMemberState localState = new(self, [.. options.AdvertiseClientUrls])
        {
            Seeking = directory.Damage is not null || joinOnly,
            Listens = HasPort,
            FormsWithStandbys = options.FormsWithStandbys,
            FirstSettings = directory.Restored is { } restored
                ? offer.Beside(restored.List, options.ChosenSettings)
                : offer,
            NeedsCheck = options.FormationCheck is not null && directory is { Restored: null, Proposal: null },
            Listed = context.Options.InitialCluster,
            Proposal = directory.Proposal,
            Logins = options.Logins,
        };
        if (log is null)
        {
            return localState;
        }
        PeerMemory memory = directory.ReadPeers(out string? trouble);
        if (trouble is not null)
        {
            context.Log.LogWarning(RaftEvents.PeerMemoryDamaged, "{Problem}", trouble);
        }
        return localState with
        {
            Configurations = log.Configurations,
            Commit = log.CommitHint,
            Starts = directory.Starts,
            LastIndex = log.LastIndex,
            Memory = memory,
        };
    }

    /// <summary>
    /// Describes this member from its flags. A newcomer or a removed member is in no configuration, so it has no other
    /// source.
    /// </summary>
    private Member SelfByFlags(MemberIdentity identity) =>
        context.Options.InitialCluster.FirstOrDefault(m => m.Name == identity.Name) is { } listed
            ? new Member(
                identity.Id,
                identity.Incarnation,
                identity.Name,
                listed.Datacenter,
                listed.Role,
                [.. listed.PeerUrls],
                []
            )
            : throw RaftException.CannotOpen(
                $"The configuration in {directory.Path} does not hold the member {identity.Name} ({identity.Id}) that the directory belongs to, and InitialCluster does not list it: start it with the list of the cluster."
            );

    /// <summary>
    /// Returns whether the configuration has a member's name and datacenter. The operator who added the member may have
    /// left both to its flags.
    /// </summary>
    private static bool IsDescribed(Member member) => member is { Name.Length: > 0, Datacenter.Length: > 0 };

    private bool IsListed(string name) => context.Options.InitialCluster.Any(m => m.Name == name);

    /// <summary>
    /// Checks the datacenter option against the cluster's record. A difference that comes from the list of members is
    /// only logged, because a used directory ignores that list, and may have been added with another datacenter.
    /// Otherwise the option was set on purpose, and the start fails.
    /// </summary>
    private void CheckDatacenter()
    {
        if (context.Options.Datacenter is not { } datacenter || datacenter == self.Datacenter)
        {
            return;
        }
        if (context.Options.InitialCluster.Any(m => m.Name == self.Name && m.Datacenter == datacenter))
        {
            context.Log.LogWarning(
                RaftEvents.DatacenterDiffers,
                "{Member} is in the datacenter {Known}, as the cluster knows it, and not in {Listed}, as its settings say. To move it, remove it from the cluster and add it again",
                self.Name,
                self.Datacenter,
                datacenter
            );
        }
        else
        {
            throw RaftException.CannotOpen(
                $"The datacenter '{datacenter}' differs from the one that the cluster knows for {self.Name}, '{self.Datacenter}'. Start it with that one, or leave the setting out."
            );
        }
    }

    private PeerTransport OpenTransport(IPeerEvents events)
    {
        RaftNodeOptions options = context.Options;
        HostSettings settings = context.Settings;
        return new PeerTransport(
            self.Id,
            HasPort ? Formation.Targets : [],
            Listened,
            options.TestPeerDelays,
            settings.Seed,
            new TransportContext(
                settings.Channels,
                Formation,
                events,
                settings.Now,
                context.Dates,
                context.PeerLog,
                settings.Tls,
                options.TrustedNetwork
            )
        );
    }
}
