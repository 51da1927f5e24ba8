using Loom.Raft.Bootstrap;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// What the other members see of this one, and its connections with them. It shows the directory as it was found: when
/// another directory takes its place, another object takes the place of this one.
/// </summary>
internal sealed class MemberPeers
{
    private readonly HostContext context;
    private readonly MemberDirectory directory;
    private readonly Member self;

    /// <summary>Binds the listening addresses. Nothing runs before the transport is started.</summary>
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

    /// <summary>The members as the directory or the flags list them.</summary>
    public Configuration Configuration { get; }

    public string Datacenter => self.Datacenter;

    public ClusterFormation Formation { get; }

    public PeerTransport Transport { get; }

    /// <summary>The directory knows of no other member: none can stand in for what it lacks.</summary>
    public bool IsAlone { get; }

    /// <summary>
    /// Other members can reach this one. A cluster of one may do without a port; then it takes no further member.
    /// </summary>
    public bool HasPort => Listened.Count > 0;

    private IReadOnlyList<string> Listened =>
        context.Options.ListenPeerUrls.Count > 0 ? context.Options.ListenPeerUrls
        : context.Options.InitialCluster.FirstOrDefault(m => m.Name == self.Name) is { PeerUrls.Count: > 0 } listed
            ? listed.PeerUrls
        : self.PeerUrls;

    /// <summary>Connects to those whom the formation knows now.</summary>
    /// <param name="keepFormer">Connections with other members stay; false: they end.</param>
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

    /// <summary>This member and those whose pings it hears, as bits by position.</summary>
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

    /// <summary>Adds what the connections know, and how far a snapshot is on its way in.</summary>
    public RaftNodeStatus Complete(RaftNodeStatus status, Configuration configuration, SnapshotProgress? snapshot) =>
        status with
        {
            Peers = [.. configuration.Members.Where(m => m.Id != status.MemberId).Select(m => PeerOf(m.Id, status))],
            Problem = Formation.Problem,
            Snapshot = snapshot,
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
            Problem = Transport.ProblemOf(id),
            Clock = Transport.ClockOf(id),
        };
    }

    private LocalMemberState StandingOf(LogSummary? log)
    {
        RaftNodeOptions options = context.Options;
        // A restored directory has its list, as one that has agreed to a proposal: the flags count no more.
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
    /// A newcomer, and a member that was removed, is in no configuration: what its flags say of it is what it says of
    /// itself.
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

    /// <summary>Who added a member may have left its name and its datacenter to its flags.</summary>
    private static bool IsDescribed(Member member) => member is { Name.Length: > 0, Datacenter.Length: > 0 };

    private bool IsListed(string name) => context.Options.InitialCluster.Any(m => m.Name == name);

    /// <summary>
    /// A used directory ignores its list, with the datacenter in it: it may have been added with another one. Without a
    /// list the setting was meant.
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
                settings.Tls
            )
        );
    }
}
