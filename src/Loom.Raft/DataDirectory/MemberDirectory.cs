using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Raft.Consensus;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Owns a member's data directory. It locks the directory for the life of the process, reads or creates the member's
/// identity, and opens the log once the cluster is formed (rules E1 and N5).
/// <code>
/// DIRECTORY/lock            the file that is locked
/// DIRECTORY/cluster         who this member is (MemberIdentity)
/// DIRECTORY/loom-version    the version of Loom that last opened it (VersionFile)
/// DIRECTORY/proposal        the initial configuration it has agreed to, until it is formed (ProposalFile)
/// DIRECTORY/restored        the backup from which it was restored, if any (RestoredFile)
/// DIRECTORY/starts          how often it was started, and by which processes (StartCounter)
/// DIRECTORY/peers           how often the other members were started (PeerMemory)
/// DIRECTORY/forgotten       a mark: this directory is out of date (ForgottenMark)
/// DIRECTORY/second-cluster  a mark: its cluster was formed beside another one (StopMark)
/// DIRECTORY/lost-writes     a mark: it holds writes that its cluster has lost (StopMark)
/// DIRECTORY/replaced        a mark: a restored cluster has replaced its own (StopMark)
/// DIRECTORY/raft/           the log
/// </code>
/// </summary>
/// <remarks>
/// A directory that is damaged or out of date is not used. This object then only holds the lock, and presents a new
/// identity that is not on disk yet. That lasts until the other members have shown that they can do without the
/// directory (<see cref="SetAside"/>), or until the member gives up.
/// </remarks>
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

    /// <summary>
    /// The initial configuration that this directory has agreed to, and may have announced. It is null if there is none
    /// yet, or the cluster is formed.
    /// </summary>
    public Configuration? Proposal { get; private set; }

    /// <summary>
    /// The backup from which this directory was restored. It is null if there is none, or the cluster is formed.
    /// </summary>
    public RestoredFile? Restored { get; private set; }

    /// <summary>
    /// How often this directory was started, including this start once <see cref="RecordStart"/> has counted it.
    /// Counting starts when the cluster is formed.
    /// </summary>
    public StartCount Starts { get; private set; } = StartCount.None;

    /// <summary>A random number that identifies this process. It is never zero.</summary>
    public ulong Process { get; }

    /// <summary>The reason why the data directory must not be used, or null if nothing is wrong with it.</summary>
    public CorruptionException? Damage { get; private set; }

    /// <summary>
    /// The damaged log and its error, if this start found damage that may be repairable because the log's end is known
    /// (rule L11). It is null otherwise.
    /// </summary>
    public (DamagedLog Log, CorruptionException Damage)? Repair { get; private set; }

    /// <summary>
    /// The members as the proposed initial configuration or a restore from a backup listed them, or null if there was
    /// neither. With such a list the directory ignores the members in the options, as a formed one does, because it
    /// cannot take back what it has announced (rule N5).
    /// </summary>
    public Configuration? ProposedList => Proposal is null ? Restored?.List : InitialConfiguration.ListOf(Proposal);

    public string Path => path;

    private string LogPath => $"{path}/raft";

    /// <summary>
    /// True if the options list a member with a peer URL, so that other members could refill this one. If false, a
    /// damaged directory fails the start.
    /// </summary>
    public bool MayRejoin => options.InitialCluster.Any(member => member.PeerUrls.Count > 0);

    /// <summary>
    /// Locks the directory, and reads its identity or creates one. A new identity is flushed before this returns,
    /// because the first handshake announces it.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen or Corruption. The message says what to do.</exception>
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

    /// <inheritdoc cref="VersionCheck"/>
    /// <exception cref="RaftException">CannotOpen: this build must not use the directory.</exception>
    public void CheckVersion(IStoredState stored) =>
        new VersionCheck(
            files,
            path,
            new LogIdentity(Identity.ClusterId, Identity.Id),
            stored,
            TrialReplay.OfOtherBuild
        ).Run();

    /// <summary>
    /// Durably counts this start of a formed member, and records its version. Call it after all that may refuse the
    /// directory for its version (rule L13), and before the first handshake (rule E1).
    /// </summary>
    public void RecordStart()
    {
        Starts = StartCounter.Raise(files, path, Identity, Process);
        VersionFile.Write(files, path);
    }

    /// <summary>
    /// Durably records that the cluster has committed a feature level, so that older versions of Loom refuse this
    /// directory at its first file.
    /// </summary>
    public void RecordLevel(int level)
    {
        if (level <= Identity.Level)
        {
            return;
        }

        MemberIdentity raised = Identity with { Level = level };
        try
        {
            raised.Write(files, path);
            Identity = raised;
        }
        catch (NoSpaceException)
        {
            // The log has the level too, and the next start tries again.
        }
    }

    /// <summary>Returns the writer of the hashes that the next start verifies.</summary>
    /// <param name="buildId">Identifies the code that applies the entries.</param>
    public AppliedFile OpenMarks(ulong buildId) => new(files, LogPath, Identity.ClusterId, buildId);

    /// <summary>Opens the log of a member whose cluster is formed.</summary>
    /// <returns>
    /// The log, or null if it is damaged. Then either <see cref="Repair"/> or <see cref="Damage"/> is set.
    /// </returns>
    public RecoveredLog? OpenLog()
    {
        LogIdentity whose = new(Identity.ClusterId, Identity.Id);
        try
        {
            AppliedMark? applied = AppliedMark.Read(files, LogPath, whose.ClusterId);
            RecoveredLog found = LogDirectory.Open(files, LogPath, whose, Draw());

            // An applied entry is committed. So the replay goes at least that far before the member serves (rule L13).
            return applied is { } mark && mark.IsIn(found.Log.BaseIndex, found.Log.LastIndex, found.Log.TermAt)
                ? found with
                {
                    Applied = mark,
                    CommitHint = Math.Max(found.CommitHint, mark.Index),
                }
                : found;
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

    /// <summary>
    /// Durably replaces the damaged log with the repaired one, which <see cref="OpenLog"/> can then open.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the repaired log cannot be written.</exception>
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

    /// <summary>
    /// Returns those of the wanted entries that this member's log files hold. Any thread may call it.
    /// </summary>
    public LogCopies FindEntries(WantedEntries wanted) => LogCopies.Find(files, LogPath, Identity.ClusterId, wanted);

    /// <summary>
    /// Stops using what is in the damaged data directory, and takes a new identity in memory only, with which the
    /// member can ask to rejoin. The log must be closed.
    /// </summary>
    public void Suspect(CorruptionException damage)
    {
        Damage = damage;
        Proposal = null;
        Restored = null;
        Starts = StartCount.None;
        Identity = NewIdentity();
    }

    /// <summary>
    /// Durably marks the directory as out of date, after the running member has learned that it has lost votes or
    /// entries.
    /// </summary>
    public void MarkForgotten(string what) => ForgottenMark.Write(files, path, what);

    /// <inheritdoc cref="StopMark.Write"/>
    public RaftException Mark(StopMark mark, string what) => mark.Write(files, path, what);

    /// <summary>
    /// Adopts the token of the cluster that this directory joins, and the member id that is derived from that token.
    /// The directory must not be formed yet.
    /// </summary>
    public void TakeToken(string token)
    {
        Identity = Identity with { Id = InitialConfiguration.IdOf(token, Identity.Name), Token = token };
        if (Damage is null)
        {
            Identity.Write(files, path);
        }
    }

    /// <summary>
    /// Moves the damaged directory aside, and creates an empty one with the identity that <see cref="Suspect"/> has
    /// chosen. Returns the new path of the damaged directory.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the directory cannot be renamed, or another process has locked the
    /// new one.</exception>
    public string SetAside()
    {
        // The old lock moves with the old directory. Keep it until the new directory is locked.
        IDisposable old = hold;
        string aside;
        if (!NativeCalls.IsLinux && !NativeCalls.IsMacOS)
        {
            // Windows cannot rename a directory with an open file. For the same reason, the rename fails if another
            // process takes the lock now.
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

    /// <summary>
    /// Stores a proposal for the initial configuration. It is flushed before this returns, because the next handshake
    /// announces it.
    /// </summary>
    public void Propose(Configuration proposal)
    {
        ProposalFile.Write(files, path, Identity, proposal);
        Proposal = proposal;
    }

    /// <summary>
    /// Forms the cluster once all voters have agreed. It first creates the log, with the initial configuration as its
    /// base, and only then records in the identity that this member is formed.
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
    /// Joins a cluster that has formed without this directory, as a member or as one that has yet to be admitted. Like
    /// <see cref="Form"/>, it first creates the log and then updates the identity.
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

    /// <summary>Reads what this member remembers of its peers.</summary>
    public PeerMemory ReadPeers(out string? trouble) => PeerMemory.Read(files, path, out trouble);

    /// <summary>
    /// Durably replaces the file of the <see cref="PeerMemory"/>. Any one thread at a time may call it.
    /// </summary>
    public void WritePeers(byte[] encoded) => SmallFile.Replace(files, path, PeerMemory.FileName, encoded);

    /// <summary>
    /// Keeps the directory locked until the process ends. The caller uses it if a thread that could not be stopped may
    /// still write here, because no other member may open the directory meanwhile.
    /// </summary>
    public void StayLocked()
    {
        staysLocked = true;

        // The handle is never freed. Otherwise the garbage collector would close the lock file once nothing refers to
        // it.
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
            formed = formed with { Level = first.FeatureLevel };
            formed.Write(files, path);
            Identity = formed;
            Proposal = null;
            Restored = null;
            RecordStart();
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
                _ = StartCounter.Read(files, path, identity);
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
        // A service unit that was written for etcd may name etcd's directory. Clients would then mistake an empty store
        // for their data.
        if (files.FileExists($"{path}/member/snap/db"))
        {
            throw RaftException.CannotOpen(
                $"The data directory {path} holds the data of etcd, which Loom does not read. That data was not changed. Choose a new directory, and copy the keys as docs/migrate/move-the-data.md shows."
            );
        }

        // There is a log or a proposal, but the file that says which member may vote with it is gone. So no member may
        // (rule E1).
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
    /// Throws if the options name another member or another cluster token than the identity does. A used directory
    /// ignores the flags (rule N5), but such a difference shows that it is the wrong directory. An option that has its
    /// default value is not compared.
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

    /// <summary>Returns a random number that is never zero.</summary>
    private ulong Draw() => random.Next() | 1;
}
