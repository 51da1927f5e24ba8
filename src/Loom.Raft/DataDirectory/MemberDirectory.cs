using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Raft.Consensus;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// A member's data directory: locked for the life of the process, its identity read or drawn, its log opened once the
/// cluster is formed (E1, N5).
/// <code>
/// DIRECTORY/lock      flock
/// DIRECTORY/cluster   who this member is (MemberIdentity)
/// DIRECTORY/proposal  the initial configuration it has agreed to, until the cluster is formed (ProposalFile)
/// DIRECTORY/restored  the backup that it was restored from, if it was (RestoredFile)
/// DIRECTORY/starts    how often it was started since, and by which processes (StartCounter)
/// DIRECTORY/peers     how often the others were (PeerMemory)
/// DIRECTORY/forgotten what it holds is out of date (ForgottenMark)
/// DIRECTORY/second-cluster  its cluster was formed beside another one (StopMark)
/// DIRECTORY/lost-writes     it holds writes that its cluster has lost (StopMark)
/// DIRECTORY/replaced        a restored cluster has taken the place of its own (StopMark)
/// DIRECTORY/raft/     the log
/// </code>
/// One that is damaged or out of date is not used: it only holds the lock, and stands in with an identity that is not
/// on any disk yet, until the others have said that they can do without it (<see cref="SetAside"/>) or the member gives
/// up.
/// </summary>
internal sealed class MemberDirectory : IDisposable
{
    private readonly IFileSystem files;
    private readonly RaftNodeOptions options;
    private readonly string path;
    private readonly Func<string, IDisposable> acquire;
    private readonly SeededRandom random;
    private IDisposable hold;
    private bool staysLocked;

    private MemberDirectory(
        IFileSystem files,
        RaftNodeOptions options,
        string path,
        ulong seed,
        Func<string, IDisposable> acquire
    )
    {
        this.files = files;
        this.options = options;
        this.path = path;
        random = new SeededRandom(seed);
        Process = seed | 1;
        this.acquire = acquire;
        hold = acquire(path);
        Identity = null!;
    }

    public MemberIdentity Identity { get; private set; }

    /// <summary>What this directory has agreed to and may have announced; null: nothing, or formed.</summary>
    public Configuration? Proposal { get; private set; }

    /// <summary>What this directory was restored from; null: nothing, or formed.</summary>
    public RestoredFile? Restored { get; private set; }

    /// <summary>How often it was started, this time included; none until it is formed.</summary>
    public StartCount Starts { get; private set; } = StartCount.None;

    /// <summary>Random number of this life of the process; not zero.</summary>
    public ulong Process { get; }

    /// <summary>Why the directory must not be used; null: nothing is wrong with it.</summary>
    public CorruptionException? Damage { get; private set; }

    /// <summary>The log was found damaged at this start, and its end is known: it may be repaired (L11).</summary>
    public (DamagedLog Log, CorruptionException Damage)? Repair { get; private set; }

    /// <summary>
    /// The members as the proposal lists them, or as they were listed when it was restored, or null. Like a formed
    /// directory, such a one ignores the flags (N5): it cannot take back what it has said.
    /// </summary>
    public Configuration? ProposedList => Proposal is null ? Restored?.List : InitialConfiguration.ListOf(Proposal);

    public string Path => path;

    private string LogPath => $"{path}/raft";

    /// <summary>
    /// False where the flags give this member no address: no other member can fill it, so damage there is refused.
    /// </summary>
    public bool MayRejoin => options.InitialCluster.Any(member => member.PeerUrls.Count > 0);

    /// <summary>
    /// Locks it, and reads or draws the identity, flushed before it returns: it is what the first hello says.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen or Corruption; the message says what to do.</exception>
    public static MemberDirectory Open(
        IFileSystem files,
        RaftNodeOptions options,
        ulong seed,
        Func<string, IDisposable> acquire
    )
    {
        MemberDirectory directory = new(files, options, options.DataDirectory.TrimEnd('/'), seed, acquire);
        try
        {
            directory.Identify();
            return directory;
        }
        catch (IOException e)
        {
            directory.Dispose();
            throw RaftException.CannotOpen(DirectoryTrouble.Describe(directory.path, e), e);
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Opens the log of a formed member. Null: it is damaged. Then <see cref="Repair"/> is set, or <see cref="Damage"/>.
    /// </summary>
    public RecoveredLog? OpenLog()
    {
        LogIdentity whose = new(Identity.ClusterId, Identity.Id);
        try
        {
            return LogDirectory.Open(files, LogPath, whose, Draw());
        }
        catch (Exception e) when (e is CorruptionException or UnreadableException)
        {
            CorruptionException damage = e as CorruptionException ?? LogDamage.Of((UnreadableException)e);
            if (Repair is null && DamagedLog.Examine(files, LogPath, whose) is { } damaged)
            {
                Repair = (damaged, damage);
            }
            else if (MayRejoin && e == damage)
            {
                Suspect(damage);
            }
            else
            {
                throw;
            }
            return null;
        }
    }

    /// <summary>Writes the repaired log, durably. <see cref="OpenLog"/> opens it then.</summary>
    /// <exception cref="RaftException">CannotOpen: it cannot be written.</exception>
    public void RewriteLog(DamagedLog repaired)
    {
        try
        {
            LogRewrite.Run(files, LogPath, repaired, Draw(), new DurableLogOptions());
        }
        catch (IOException e)
        {
            throw RaftException.CannotOpen(
                $"The log in {path} is damaged, and its repair cannot be written: {e.Message}. Nothing is lost. Free space or mend the disk, and start the member again.",
                e
            );
        }
    }

    /// <summary>Any thread. What the log here has of these entries.</summary>
    public LogCopies FindEntries(WantedEntries wanted) => LogCopies.Find(files, LogPath, Identity.ClusterId, wanted);

    /// <summary>
    /// What is in here must not be used, and the log is closed: from now on this directory only stands in (see above).
    /// </summary>
    public void Suspect(CorruptionException damage)
    {
        Damage = damage;
        Proposal = null;
        Restored = null;
        Starts = StartCount.None;
        Identity = NewIdentity();
    }

    /// <summary>A running member has learned that it has forgotten something; durable on return.</summary>
    public void MarkForgotten(string what) => ForgottenMark.Write(files, path, what);

    /// <inheritdoc cref="StopMark.Write"/>
    public RaftException Mark(StopMark mark, string what) => mark.Write(files, path, what);

    /// <summary>Not formed: takes the token of the cluster that it joins, and the id that is made of it.</summary>
    public void TakeToken(string token)
    {
        Identity = Identity with { Id = InitialConfiguration.IdOf(token, Identity.Name), Token = token };
        if (Damage is null)
        {
            Identity.Write(files, path);
        }
    }

    /// <summary>
    /// Puts the damaged directory aside and begins an empty one, with the identity that stood in for it. Returns where
    /// the old one is.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: it cannot be renamed, or another process took the place.</exception>
    public string SetAside()
    {
        // The old lock goes with the old directory and is held until the new one is ours.
        IDisposable old = hold;
        string aside;
        if (!NativeCalls.IsLinux && !NativeCalls.IsMacOS)
        {
            // Windows renames no directory with an open file. So it also refuses if another process takes the lock now.
            old.Dispose();
        }
        try
        {
            aside = DamagedDirectory.SetAside(path);
            hold = acquire(path);
        }
        catch (IOException e)
        {
            throw RaftException.CannotOpen(
                $"The data directory {path} is damaged and cannot be put aside: {e.Message}. Move what is in it away, and start the member again with an empty directory. {Damage!.Message}",
                e
            );
        }
        old.Dispose();
        Identity.Write(files, path);
        Damage = null;
        return aside;
    }

    /// <summary>Writes a proposal down, flushed before it returns: it is what the next hello says.</summary>
    public void Propose(Configuration proposal)
    {
        ProposalFile.Write(files, path, Identity, proposal);
        Proposal = proposal;
    }

    /// <summary>
    /// The cluster is agreed: makes the log with the initial configuration as its base, and only then says in the
    /// identity that this member is formed.
    /// </summary>
    public RecoveredLog Form(Configuration initial) =>
        Begin(
            Identity with
            {
                ClusterId = InitialConfiguration.ClusterId(initial, Identity.Token, Identity.Origin),
                ConfigurationHash = InitialConfiguration.ListHash(initial),
            },
            initial,
            Restored?.Start ?? default
        );

    /// <summary>
    /// The cluster has formed without this directory: it becomes a member, or one that is yet to be taken in, in the
    /// same two steps.
    /// </summary>
    public RecoveredLog Join(JoinDecision decision) =>
        Begin(
            Identity with
            {
                Id = decision.Id,
                ClusterId = decision.ClusterId,
                ConfigurationHash = decision.ListHash,
                Origin = decision.Origin,
            },
            decision.Base,
            default
        );

    /// <summary>What is remembered of the peers.</summary>
    public PeerMemory ReadPeers(out string? trouble) => PeerMemory.Read(files, path, out trouble);

    /// <summary>Any thread, one at a time. Durable on return.</summary>
    public void WritePeers(byte[] encoded) => SmallFile.Replace(files, path, PeerMemory.FileName, encoded);

    /// <summary>
    /// A part of this process that could not be ended still writes here. The next one to open the directory must not
    /// meet it, so the lock ends with the process.
    /// </summary>
    public void StayLocked()
    {
        staysLocked = true;

        // Never freed: the garbage collector would close the lock's file once nothing refers to it.
        _ = GCHandle.Alloc(hold);
    }

    public void Dispose()
    {
        if (!staysLocked)
        {
            hold.Dispose();
        }
    }

    private RecoveredLog Begin(MemberIdentity formed, Configuration first, LogStart start)
    {
        RecoveredLog log = LogDirectory.Create(
            files,
            LogPath,
            new LogIdentity(formed.ClusterId, formed.Id),
            first,
            Draw(),
            start: start
        );
        try
        {
            formed.Write(files, path);
            Identity = formed;
            Proposal = null;
            Restored = null;
            Starts = StartCounter.Raise(files, path, formed, Process);
            return log;
        }
        catch
        {
            log.Log.Dispose();
            throw;
        }
    }

    private void Identify()
    {
        StopMark.RequireNone(files, path);
        try
        {
            MemberIdentity? identity = MemberIdentity.Read(files, path);
            if (identity is null or { IsFormed: false })
            {
                Restored = RestoredFile.Require(files, path, identity);
            }
            if (identity is null)
            {
                RequireEmpty(files, path);
                _ = InitialConfiguration.Of(options);
                identity = NewIdentity();
                identity.Write(files, path);
            }
            RequireOurs(identity, path, options);
            ForgottenMark.RequireNone(files, path);
            Identity = identity;
            if (identity.IsFormed)
            {
                Starts = StartCounter.Raise(files, path, identity, Process);
            }
            else
            {
                Proposal = ProposalFile.Read(files, path, identity);
            }
        }
        catch (CorruptionException damage) when (MayRejoin)
        {
            _ = InitialConfiguration.Of(options);
            Suspect(damage);
        }
    }

    private MemberIdentity NewIdentity() =>
        new(
            InitialConfiguration.IdOf(options.ClusterToken, options.Name),
            Draw(),
            options.Name,
            options.ClusterToken,
            0,
            0
        );

    private static void RequireEmpty(IFileSystem files, string path)
    {
        // A unit that was written for etcd names its directory. Clients would take an empty store for their data.
        if (files.FileExists($"{path}/member/snap/db"))
        {
            throw RaftException.CannotOpen(
                $"The data directory {path} holds the data of etcd, which Loom does not read. That data was not changed. Choose a new directory, and copy the keys as docs/migrate/move-the-data.md shows."
            );
        }

        // A log or a proposal without an identity: the file that says which member may vote with it is gone. So no
        // member may vote with it (E1).
        if (files.ListFiles($"{path}/raft").Count > 0 || files.FileExists($"{path}/{ProposalFile.FileName}"))
        {
            throw new CorruptionException(
                $"{path}/{MemberIdentity.FileName}",
                0,
                "the file is missing beside a log or a proposal",
                "This directory cannot prove which member it was, so it must not vote: move it away and let the member join again with an empty one."
            );
        }
    }

    /// <summary>
    /// A used directory ignores the flags (N5). But a flag that names another member or cluster shows that the
    /// directory is the wrong one. A default value names no member and no cluster.
    /// </summary>
    private static void RequireOurs(MemberIdentity identity, string path, RaftNodeOptions options)
    {
        RaftNodeOptions defaults = new();
        if (options.ClusterToken != identity.Token && options.ClusterToken != defaults.ClusterToken)
        {
            identity.RequireToken(path, options.ClusterToken);
        }
        if (options.Name != identity.Name && options.Name != defaults.Name)
        {
            throw RaftException.CannotOpen(
                $"The data directory {path} belongs to member {identity.Name}, not {options.Name}. Start it under that name, or choose another directory."
            );
        }
    }

    /// <summary>Never zero.</summary>
    private ulong Draw() => random.Next() | 1;
}
