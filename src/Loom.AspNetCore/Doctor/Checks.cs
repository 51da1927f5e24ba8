using Loom.Store.Model;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// The catalog of all that the doctor can find, each with its code, cause and fix. <c>loom explain</c> and
/// docs/operate/doctor-findings.md show these texts.
/// </summary>
internal static class Checks
{
    // This must be the first field, because the initializer of each other field adds to it.
    private static readonly List<Check> Known = [];

    public static readonly Check EndpointDown = Add(
        "endpoint-down",
        "An endpoint gives no response",
        "The doctor could not ask an address of --endpoints. It is critical when no endpoint responds.",
        "Check the address, and that the node runs. Name other members too: --endpoints host:port,host:port. On a slow link, raise --wait. If all members are lost, restart no observer, because it may hold the newest copy: docs/operate/observers.md."
    );

    public static readonly Check EndpointsDiffer = Add(
        "endpoints-differ",
        "The endpoints belong to different clusters",
        "Clients with this list of endpoints write to several clusters, and each sees only a part of the data.",
        "Correct the list of endpoints. A restored copy replaces no cluster: take its addresses off the list, and start its original if that is down. After a restore with --replaces or a recovery, the cluster with the far higher revision in loom status is the new one: stop the members of the old one, and keep their directories. If a member formed a cluster of its own by mistake, stop it and add it with: loom member add."
    );

    public static readonly Check NotReady = Add(
        "not-ready",
        "A member has no data yet",
        "The member waits for its cluster to form, or copies data from another member. It is critical when no endpoint has data.",
        "Start every voter of the list of members, each with the same list and the same cluster token. Check that they reach each other. If a member has found backups of an earlier cluster, choose as it says. Otherwise, if no member has a state, follow docs/operate/lost-majority.md."
    );

    public static readonly Check NoQuorum = Add(
        "no-quorum",
        "The examined members have no quorum",
        "Too few of them vote and reach each other, so their writes and linearizable reads fail. Members that were not examined may be working.",
        "Look on the machines of the other voters. Start those that have stopped, or repair their connections. If most voters are lost for good, follow docs/operate/lost-majority.md."
    );

    public static readonly Check ObserverStranded = Add(
        "observer-stranded",
        "An observer has data, and no member feeds it",
        "Its members are down, or a cluster has their addresses that was not restored from the observer's. The observer serves old data in local reads. It may hold the newest copy. A restart leaves that in its folder, and starts empty.",
        "Start the members. If all are lost, restore their archive. Without a recent one, save the observer's data: loom backup save FILE --endpoints OBSERVER. Add --backup-key-file if the members have it. Restore that file with --replaces: docs/operate/restore.md. The observer then ends, and its supervisor starts it again. If it has stopped, use --observer-dir FOLDER instead of --endpoints."
    );

    public static readonly Check ObserverNewer = Add(
        "observer-newer",
        "An observer has writes that the cluster has lost",
        "The members came back from a backup, from a minority, or from older copies of their disks. The observer has later writes, which callers saw acknowledged. It may have their only copy. So it stays up, and no member feeds it.",
        "To keep those writes, run: loom backup save FILE --endpoints OBSERVER. To read that file, run: loom backup restore FILE --data-dir COPY --bump-revision 0. Serve COPY on other ports, and write back the keys that you need. Then restart the observer. If you do not need the writes, only restart it."
    );

    public static readonly Check MemberUnknown = Add(
        "member-unknown",
        "Nothing is known of a member",
        "No examined member hears it, and the examined members have no quorum. They may be the ones that are cut off.",
        "Run the doctor on the member's own machine, or add its address to --endpoints. Do not remove or replace it before you know."
    );

    public static readonly Check MemberCutOff = Add(
        "member-cut-off",
        "A member has no quorum, and others have one",
        "The cluster works. On this member, writes and linearizable reads fail, and local reads grow stale.",
        "Send clients to the other members. Repair the connections of this member's peer port. It then catches up by itself."
    );

    public static readonly Check NoLeader = Add(
        "no-leader",
        "The cluster has no leader",
        "No member knows a leader, though enough voters seem to run. Writes wait. An election normally takes less than a second.",
        "Run the doctor again. If the finding stays, fix the findings about links and disks, or raise --election-timeout (LoomOptions.ElectionTimeout)."
    );

    public static readonly Check MemberDown = Add(
        "member-down",
        "A member is down",
        "No examined member gets a response from it. It has stopped, is frozen or is cut off. It is critical when no further voter may be lost.",
        "Start the member, or check its machine and the firewall of its peer port. With TLS, check its date too. If it is lost for good, and there is a leader, run: loom member remove NAME."
    );

    public static readonly Check NotExamined = Add(
        "not-examined",
        "A member runs, and gave no facts",
        "Other members hear it, but it did not respond to the doctor. It is very busy, far away, or cut off from the asked member.",
        "Run the doctor again with a longer --wait, or add the member's own address to --endpoints."
    );

    public static readonly Check MemberFailed = Add(
        "member-failed",
        "A member has failed",
        "The member met an error after which it must not go on. It serves nothing more.",
        "Fix the cause that the member names, and restart it. To check its files first, stop it and run: loom verify DIR."
    );

    public static readonly Check WritesStalled = Add(
        "writes-stalled",
        "Writes through a member do not complete",
        "The member runs, but its disk, its link to the leader or the quorum holds its writes up. It reports itself as not ready, so Loom.Client, observers and load balancers move to other members.",
        "Do what the member says. When its disk, its link or the quorum is back, it becomes ready by itself."
    );

    public static readonly Check WritesLost = Add(
        "writes-lost",
        "The cluster has lost acknowledged writes",
        "Members were started from older copies of their disks, and made a quorum without the member that has the newer writes. That member has noticed it, and has ended. Its data directory may be the last copy.",
        "Do not empty that directory. Make a copy that does not replace this cluster: loom recover DIR --data-dir COPY --bump-revision 0 --lost THE,OTHER,MEMBERS --initial-cluster NAME=http://127.0.0.1:FREEPORT. Serve the copy as that command says, and write back the keys that you need. Then start the member with a new, empty directory, and run: loom alarm disarm LOSTWRITES."
    );

    public static readonly Check WritesFlood = Add(
        "writes-flood",
        "One application sends most of the writes",
        "One user and prefix sends most of the writes through a member: 100 a second or more, or 1,000 without users. All applications share one log, so the others may wait for it.",
        "If the load is not meant, slow that application down. To stop a user at once, take its role away with loom user revoke."
    );

    public static readonly Check ErasePending = Add(
        "erase-pending",
        "A member has not finished an erase",
        "The member is rewriting its files after loom erase. Until then they hold the erased values.",
        "Wait. If the finding stays, free space on the member's disk, and end backups that are being read from it."
    );

    public static readonly Check DataDiffers = Add(
        "data-differs",
        "The data of the members differs",
        "A member's data differs from that of the others. If a majority agrees, the member replaces its data by itself. Otherwise all writes stop.",
        "During an upgrade, roll it back. Otherwise check the member's memory and disk. If writes are refused, follow: loom explain LOOM1024."
    );

    public static readonly Check FilesDeleted = Add(
        "files-deleted",
        "A data directory was deleted",
        "The member still runs, and acknowledges no more writes. Its memory and its open files may be the last copy of the data.",
        "Do not restart it yet. First run: loom backup save FILE. Then follow docs/operate/lost-disk.md."
    );

    public static readonly Check FewCopies = Add(
        "few-copies",
        "Few members have the data",
        "Some members wait for a copy, and those that have the data are in one datacenter. It is critical when at most one member has it.",
        "Stop no member until the others have the data. If no member has it, follow docs/operate/lost-majority.md."
    );

    public static readonly Check MemberWarns = Add(
        "member-warns",
        "A member has a warning",
        "The status and the dashboard repeat what a member warns of, such as a certificate that expires. The doctor gives the cause its own code.",
        "Do what the warning says. For the details, run: loom doctor."
    );

    public static readonly Check MemberLags = Add(
        "member-lags",
        "A member is behind",
        "After a wait, the member still had not applied what another member had. Its local reads are stale. That is normal while a new member copies data.",
        "Run the doctor again. If the member does not catch up, check its disk, its processor and its link to the leader."
    );

    public static readonly Check LinkCut = Add(
        "link-cut",
        "Two members do not reach each other",
        "Both members run, but they have no connection. If the leader fails, they may be unable to elect a new one.",
        "Let each of the two reach the peer port of the other. Check firewalls, routes, peer URLs and certificates."
    );

    public static readonly Check LinkOneWay = Add(
        "link-one-way",
        "A link works in one direction only",
        "One member can connect to the other, but not the other way round. Members need both directions.",
        "Open the peer port for the direction that fails. Check firewalls, address translation and certificates."
    );

    public static readonly Check LinkSlow = Add(
        "link-slow",
        "A round trip is too long for the election timeout",
        "The round trip is more than a fifth of the election timeout, so a small delay may start an election. Above half of it, the finding is critical.",
        "Set --election-timeout (LoomOptions.ElectionTimeout) to ten round trips on every member, or use a faster link."
    );

    public static readonly Check ClockOffset = Add(
        "clock-offset",
        "A clock is wrong",
        "A member's date is more than a second away from most other members, or an observer's more than two. Writes, leases, jobs and backups go by the cluster's clocks. That machine may refuse good certificates, and its logs have wrong times. If no majority says which date is right, jobs wait, and the finding is critical.",
        "Synchronize the clocks of all machines, for example with chrony or systemd-timesyncd."
    );

    public static readonly Check ClockRate = Add(
        "clock-rate",
        "A clock runs too fast or too slow",
        "Leases assume that each clock's rate is within 10 percent of true time. This one differs from most others by more than 1 percent. Above 10 percent, the member gets no read lease, and grants none as a leader. With read leases the finding is then critical. A smaller difference without read leases is a note.",
        "Limit how fast the time service corrects the clock. For chrony, set: maxslewrate 1000. Check the clock source of a virtual machine."
    );

    public static readonly Check ClockPaused = Add(
        "clock-paused",
        "A clock stood still",
        "Within the last hour, a machine was paused together with its clock, for longer than the margin of a read lease. Just after the pause, its reads by a read lease or of bounded age may have been stale. No write was lost. For an observer, and without read leases, this is a note.",
        "Stop a member before you pause its virtual machine, or take a snapshot of it. If short pauses cannot be avoided, set read-lease-floor to five times their length. The finding ends after an hour, or when that process restarts."
    );

    public static readonly Check ReadLeasesWouldHelp = Add(
        "read-leases-would-help",
        "Many linearizable reads cross a long link",
        "Members that are 5 ms or more from the leader made 10 such reads a second or more, and five times as many reads as the cluster had writes. With read leases these reads would be local.",
        "Where a result may be a little old, read with a bounded age. Otherwise read docs/operate/read-leases.md, which says what leases assume and cost. Then run: loom config set read-leases on."
    );

    public static readonly Check ReadLeaseCostly = Add(
        "read-lease-costly",
        "Writes wait for a far member that seldom reads",
        "The member holds a read lease, 5 ms or more from the leader. The cluster had 10 writes a second or more, and ten times as many writes as this member had reads.",
        "Let the member's callers read locally or with a bounded age, or send them to another member. Its lease then ends by itself. Or run: loom config set read-leases off."
    );

    public static readonly Check DiskFull = Add(
        "disk-full",
        "A disk is full",
        "The member is below its limit of free space, has no free inode, or waits for space. Puts fail when too many voters are in this state.",
        "Free space on the file system of the data directory, or enlarge it. The member then goes on by itself."
    );

    public static readonly Check DiskLow = Add(
        "disk-low",
        "A disk is nearly full",
        "Less than 512 MiB are left above the member's limit, or less than one more copy of the data. A snapshot needs that copy. Or fewer than 100 inodes are free.",
        "Free space on the file system of the data directory, or enlarge it."
    );

    public static readonly Check DiskSlow = Add(
        "disk-slow",
        "A disk is slow",
        "Half of the last flushes of the log took more than 50 ms. Writes wait for flushes. Above half the election timeout, the finding is critical.",
        "Put the data directory on a local SSD, and move other heavy writers to another disk."
    );

    public static readonly Check RecordsRepaired = Add(
        "records-repaired",
        "A member has repaired damaged records",
        "A read or the scrub found records whose checksums did not match. The member took good copies and stored them anew. Nothing is lost.",
        "Read the kernel's log for errors of this disk. Replace the disk if that happens again: docs/operate/lost-disk.md."
    );

    public static readonly Check CopyUnreachable = Add(
        "copy-unreachable",
        "A damaged value waits for a member that does not respond",
        "No member that responds has a good copy of the value, so reads of its key fail. A member that is down may have one.",
        "Start the members that are down, with their data directories. The repair needs no command. Remove a member only if its disk is lost for good."
    );

    public static readonly Check ValueLost = Add(
        "value-lost",
        "A value is lost",
        "The value is damaged on every member, so reads of its key fail. Other keys are not affected. An observer that has the value repairs it within seconds. An older backup may have it too.",
        "Look for the value first: loom get KEY --endpoints OBSERVER. Or read an older backup, as docs/operate/damaged-records.md says. Write the key again: loom put KEY VALUE. Without a value, delete it: loom del KEY. If it is the payload of a job, first run: loom jobs cancel QUEUE ID."
    );

    public static readonly Check WritesBlocked = Add(
        "writes-blocked",
        "A committed write needs a lost value",
        "The write compares or keeps a value whose last copy was lost after the write had been accepted. The member applies neither it nor any later write.",
        "Leave the observers running: one that has the value gives it within seconds. If the finding stays on all members, stop them, and copy their directories to one machine. Then run: loom recover DIRS --accept-risk REASON --data-dir NEW. That gives up this write and all later ones."
    );

    public static readonly Check HistoryLost = Add(
        "history-lost",
        "An old value is lost",
        "The key has been written or deleted since. Only reads and watches of the old revision fail.",
        "Drop the old revisions: loom compact --all. No earlier mistake can be reverted afterwards."
    );

    public static readonly Check DiskUnreadable = Add(
        "disk-unreadable",
        "A file system does not respond",
        "The member could not learn the free space of its data directory.",
        "Check that the data directory exists and is mounted. Read the kernel's log for errors of the disk."
    );

    public static readonly Check DataInMemory = Add(
        "data-in-memory",
        "The data directory is in memory",
        "The data directory is on tmpfs or ramfs. A restart of the machine erases it, so a flush makes no write durable.",
        "Stop the member, move its data directory to a disk, and set --data-dir (LoomOptions.DataDirectory)."
    );

    public static readonly Check DataNotLocal = Add(
        "data-not-local",
        "The data directory is not on a local disk",
        "The data is on a network file system, or in a container's own layer. The first may not honor locks and flushes. The second is erased with the container.",
        "Stop the member, move its data directory to a local disk or a block volume, and set --data-dir (LoomOptions.DataDirectory)."
    );

    public static readonly Check BackupFails = Add(
        "backup-fails",
        "Backups fail, or the archive is behind",
        "Pieces, bases, merges or retention fail, or a restore would land more than 30 seconds back. The cluster keeps serving. But the loss of all members would lose the writes that are not archived, and without its upkeep the archive grows until a restore is slow or impossible.",
        "Fix the cause that the member names. It tries again by itself. To save the state now, run: loom backup save FILE."
    );

    public static readonly Check ArchiveAhead = Add(
        "archive-ahead",
        "The archive has writes that the cluster lacks",
        "The cluster was recovered or restored from an older state, or its disks went back to older copies. It serves, but archives nothing, because the next restore would then leave those writes out.",
        "Decide soon. To get the archived writes back, stop all members, move their data directories away, and restore the archive with the flags that the member names. To give them up, restart the member with the --ignore-backups-of that it names. They can then still be restored as a copy by their time, until they expire."
    );

    public static readonly Check NoBackups = Add(
        "no-backups",
        "The cluster has no backups",
        "No member has a place for backups, and none has given one in the last week. Replication copies a mistake to every member, and the history only reaches back a day. It is a note for a cluster of one member.",
        "Start the members with --backup-url or --backup-dir (LoomOptions.BackupDirectory). To save the state now, run: loom backup save FILE."
    );

    public static readonly Check BackupDamaged = Add(
        "backup-damaged",
        "A file of the archive has vanished or is damaged",
        "The times from that file until the next base cannot be restored. Loom writes a new base by itself, so later times can.",
        "Find out what changes files there, such as a lifecycle rule or a cleanup script. To see which times are left, run: loom backup list PLACE."
    );

    public static readonly Check BackupKeysDiffer = Add(
        "backup-keys-differ",
        "A member lacks a key of the archive",
        "A key file was replaced and not extended, or a new key has not reached all members. A file cannot be restored without its key, and a member without that key cannot take over from the writer.",
        "Put all keys into one file, with the newest last, and give it to each member and to your safe copy. No restart is needed. If a key is lost for good, this finding ends when its files expire."
    );

    public static readonly Check BackupsUnknown = Add(
        "backups-unknown",
        "No voter knows where the backups are",
        "Only standbys take backups. After the loss of all disks, the voters would form an empty cluster, and serve it.",
        "Give the voters the same --backup-url or --backup-dir."
    );

    public static readonly Check ImportUnfinished = Add(
        "import-unfinished",
        "An import from etcd has not finished",
        "The cluster holds a part of etcd's data. It serves no reads, writes or backups.",
        "Finish it with loom import. A running etcd needs --switch."
    );

    public static readonly Check QuotaReached = Add(
        "quota-reached",
        "The quota is reached",
        "The alarm NOSPACE is active, or the data has the size of the quota. Puts are refused.",
        "Delete keys, or raise the quota: loom config set quota SIZE. An alarm that a call raised needs: loom alarm disarm."
    );

    public static readonly Check QuotaNear = Add(
        "quota-near",
        "The quota is nearly reached",
        "Keys and their present values take 80 percent of the quota or more. So little history is kept.",
        "Raise the quota: loom config set quota SIZE. Or delete keys that you do not need."
    );

    public static readonly Check LeasesNearLimit = Add(
        "leases-near-limit",
        "The leases are near their limit",
        "Puts with a time to live are refused at 450,000 leases, and other grants at 500,000. One user may have only as many as are still free, so half of that. The finding comes at 80 percent, and is critical when puts are refused. Locks and job workers have a reserve.",
        "Look for a client that grants a lease for each key, or never revokes its leases: loom lease list. Revoke those, or delete keys with a time to live that you do not need."
    );

    public static readonly Check CatalogNearLimit = Add(
        "catalog-near-limit",
        "A user's indexes and shapes are near their limit",
        "The store keeps the definition of each index, and the shape of each map's records. Those of one user may take about 13 MiB, or less if other users take much. Beyond that, the user's first put into a new map fails, and so does a new index. The finding comes at 80 percent, and is critical from 95.",
        "Look for maps that no application needs: loom map list. Their indexes and shapes outlive their records, so drop them with loom map drop-index and loom map drop-shape."
    );

    public static readonly Check HistoryLarge = Add(
        "history-large",
        "History is most of the data",
        "The data takes 64 MiB or more, more than half of its versions are history, and no member compacts by itself. Each version takes memory and disk on every member.",
        "Let the cluster compact by itself: loom config set history 1h. To drop history now, run: loom compact --all."
    );

    public static readonly Check HistoryCutByMember = Add(
        "history-cut-by-member",
        "One small member limits the history of all",
        "All members keep the same history, so the member with the least memory decides how far back a revert, a watch or a subscription reaches. It is a note if a member has at most half the memory of another. It is a warning if it has dropped history in the last day, while another member had room for twice as much.",
        "Give that member more memory, or raise its DOTNET_GCHeapHardLimit. If the shorter history is enough, make it the rule: loom config set history DURATION."
    );

    public static readonly Check MemoryLow = Add(
        "memory-low",
        "A member has little memory",
        "The process uses 90 percent of the memory that it may use. Or its limit leaves less than 128 MiB beside the memory for records. It is critical when the member refuses puts, or cannot load the cluster's state.",
        "Give the machine or the container more memory, or raise DOTNET_GCHeapHardLimit. An application can also lower LoomOptions.RecordMemoryBytes."
    );

    public static readonly Check FileLimitLow = Add(
        "file-limit-low",
        "A member may open few files",
        "The process may open fewer than 4096 files and sockets. Each client needs one.",
        "Raise the limit to 65536 and restart the member. Use LimitNOFILE= in a unit of systemd, or ulimit -n in a shell."
    );

    public static readonly Check FilesNearLimit = Add(
        "files-near-limit",
        "A member has nearly all its files open",
        "The process uses 80 percent of its file descriptors or more. New clients will be refused.",
        "Look for clients that leak connections. Or raise the limit and restart the member: LimitNOFILE= in a unit of systemd, ulimit -n in a shell."
    );

    public static readonly Check CertificateInvalid = Add(
        "certificate-invalid",
        "A certificate has expired, or is not valid yet",
        "Members and clients that check the certificate refuse new connections. Open connections go on, so the fault may show only after a restart.",
        "Replace the files of the certificate. New connections use them a second later. If the dates look right, check the member's clock."
    );

    public static readonly Check CertificateExpiring = Add(
        "certificate-expiring",
        "A certificate expires soon",
        "The certificate has less than 30 days left, and less than a quarter of its life.",
        "Renew the certificate, and replace its files. New connections use them a second later."
    );

    public static readonly Check CertificateUnusable = Add(
        "certificate-unusable",
        "The files of a certificate cannot be used",
        "The member still uses the certificate that it read before. It would not start with these files.",
        "Put a certificate and its own key into the files, and let the member's user read them."
    );

    public static readonly Check ClientPortOpen = Add(
        "client-port-open",
        "Any program can read and change all keys",
        "Other machines reach the client port. Users are not enabled, and the port asks for no certificate.",
        "Add users: loom auth enable. Or ask for client certificates, or listen on 127.0.0.1 only."
    );

    public static readonly Check PeerPortOpen = Add(
        "peer-port-open",
        "Any program can pose as a member",
        "Other machines reach the peer port, and it asks for no certificate. Users are not enabled either.",
        "Use https peer URLs with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file (LoomOptions.PeerTls). If a firewall admits only the members, add: --ignore peer-port-open."
    );

    public static readonly Check UsersBypassed = Add(
        "users-bypassed",
        "The peer port can bypass users and roles",
        "Users are enabled, but the peer port asks for no certificate. Observers must log in there, but members have no password. A program that reads their traffic, or takes over the address of one, can read and change all keys.",
        "Use https peer URLs with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file (LoomOptions.PeerTls). If a firewall admits only members and observers, add: --ignore users-bypassed."
    );

    public static readonly Check VersionsDiffer = Add(
        "versions-differ",
        "The members run different versions",
        "This is safe during an upgrade. New features stay off until you raise the feature level.",
        "If loom events shows that a member's data has differed, roll the upgrade back. Otherwise finish it, one member at a time."
    );

    public static readonly Check LevelCanRise = Add(
        "level-can-rise",
        "The feature level can be raised",
        "The members are upgraded, and the new features are off. So each member can still go back to the older version.",
        $"When you trust the new version, run: loom config set feature-level LEVEL. {NodeErrors.NoWayBack}"
    );

    public static readonly Check SettingsDiffer = Add(
        "settings-differ",
        "A setting differs between members",
        "The cluster then behaves differently, depending on which member leads or takes a call.",
        "If loom config get lists the setting, choose one value with loom config set. Otherwise give it the same value on every member, and restart one member at a time."
    );

    public static readonly Check DatacenterUnknown = Add(
        "datacenter-unknown",
        "A preferred datacenter has no member",
        "The leader should stand in a datacenter that the cluster does not have. Its members have yet to be added, as after a recovery or a restore, or the name is mistyped.",
        "If the datacenter should have members, keep the setting and add them: loom member add NAME --datacenter DATACENTER --peer-urls URL (docs/operate/change-members.md). Only if the name is mistyped or the datacenter is given up, change the list: loom config set preferred-datacenters NAME,NAME."
    );

    public static readonly Check TooFewVoters = Add(
        "too-few-voters",
        "The cluster survives no failure",
        "Even with all members well, the loss of one voter stops all writes. It is a note for a cluster of one member.",
        "Run three voters or more. Add one with: loom member add."
    );

    public static readonly Check DatacenterFatal = Add(
        "datacenter-fatal",
        "The cluster does not survive the loss of a datacenter",
        "Without the voters of one datacenter, the others have no quorum. It is a note when all members stand in one datacenter.",
        "Spread the voters over three datacenters. docs/operate/start-a-cluster.md compares the usual layouts."
    );

    public static readonly Check WritesInOneDatacenter = Add(
        "writes-in-one-datacenter",
        "The loss of a datacenter would lose writes",
        "The voters of one datacenter are a quorum by themselves. They acknowledge a write before another datacenter has it, and go on alone when their link is cut.",
        "Have one voter in each datacenter, and a small one at a third site: docs/operate/two-datacenters.md. Or let each write wait for two datacenters: loom config set placement-goal two-datacenters. With only two, the loss of either one then stops all writes."
    );

    public static readonly Check IndexNotBuilt = Add(
        "index-not-built",
        "An index is not built",
        "Queries do not use this index, because some records may lack their entries. They give the right results, but may read the whole map. It is a note while the store builds the index. It is a warning if that build has stopped, or if the indexed value of a record is not known.",
        "Read the problem, and correct what it names: loom map indexes MAP. The index then recovers by itself. If no application needs the index any more, run: loom map drop-index MAP INDEX."
    );

    public static readonly Check IndexUnused = Add(
        "index-unused",
        "No application uses an index",
        "For a week, no query has read this index, and no application that declares it has put a record. It still takes memory, slows each write, and refuses duplicates if it is unique. Loom does not drop it, because a script or a stopped service may need it.",
        "If nothing needs the index any more, call RemoveIndex in the map's constructor, or run: loom map drop-index MAP INDEX."
    );

    public static readonly Check IndexDuplicates = Add(
        "index-duplicates",
        "Records share a value of a unique index",
        "They were written before the index was built, or they lack the indexed member and share its default. A query for that value returns all of them.",
        "List the records: loom map indexes MAP. Keep one record for each value, and change the others with loom map put, or delete them with loom map del."
    );

    public static readonly Check JobsDead = Add(
        "jobs-dead",
        "A queue has dead jobs",
        "These jobs have failed for good, or their undo has. Their work is not done, and the store forgets them after some time.",
        "Read their errors: loom jobs list QUEUE --state dead. Fix the cause, and use loom jobs retry, which goes on from the step that has failed, or says why it cannot. Or forget them: loom jobs purge QUEUE --state dead."
    );

    public static readonly Check JobsAwaitUndo = Add(
        "jobs-await-undo",
        "A job has left its work half done",
        "Its undo or its clean-up has failed or has not run, or a step has begun and is neither finished nor undone. What the job has done, such as a payment, may still be in effect.",
        "Read the errors: loom jobs list QUEUE --half-done. For a failed undo, fix the cause and use loom jobs retry. If you have dealt with the undo or the step by hand, use loom jobs skip-undo."
    );

    public static readonly Check JobsParked = Add(
        "jobs-parked",
        "A queue has parked jobs",
        "The workflow of these jobs has a bug, or their data cannot be read. Nothing is undone, and they do not continue until the application is fixed. Or work that may run only once was interrupted, and its outcome is unknown.",
        "Read their errors: loom jobs list QUEUE --state parked. Deploy a fix, and the jobs continue by themselves. For an unknown outcome, check the other system, and use loom jobs confirm if the work was done, or else loom jobs retry."
    );

    public static readonly Check JobsWithoutWorker = Add(
        "jobs-without-worker",
        "A queue has jobs and no worker for them",
        "No process that is running takes these jobs, so neither their timers nor their undos run. The name of the queue may be misspelled, a handler may have been removed, or the type of a payload may have been renamed.",
        "Compare loom jobs list QUEUE with loom jobs status --workers. Start a worker that has handlers for these kinds, or cancel the jobs. Give a renamed type its old kind with [JobKind]. If the workers are meant to be off, pause the queue."
    );

    public static readonly Check JobsOverdue = Add(
        "jobs-overdue",
        "A job has been due for five minutes",
        "It has not started, and its queue is not paused. The workers may be missing, too few, or full of handlers that never return. The finding names the likely cause.",
        "Look at loom jobs list QUEUE --state running, and at loom jobs status --workers. End a job that hangs with loom jobs terminate. Otherwise start more workers, or raise MaxConcurrency. If the workers are meant to be off, pause the queue."
    );

    public static readonly Check QueuePaused = Add(
        "queue-paused",
        "A queue is paused",
        "No worker begins a job of the queue. New jobs are still taken in, and use the quota.",
        "When the reason for the pause is gone, run: loom jobs resume QUEUE."
    );

    public static readonly Check PausedAfterRestore = Add(
        "paused-after-restore",
        "Background work is paused after a restore",
        "No job starts, no schedule fires and no subscription delivers, because work that was done since the backup would be repeated. New jobs are still taken in.",
        "Cancel the jobs that must not run again: loom jobs list QUEUE shows them. Then run: loom resume. Leave a copy paused if its workers can reach the systems of production."
    );

    public static readonly Check ListedInOtherCluster = Add(
        "listed-in-other-cluster",
        "The listed members are in different clusters",
        "A member was once started without its list, and has formed a cluster with its own data. It is not ready.",
        "Save a backup of the cluster whose data counts. Stop all listed members, move their data directories aside, and keep them. Then restore that backup on each member, with --replaces and the id of that cluster. If the clusters are meant to be apart, correct the list."
    );

    public static readonly Check SubscriptionBehind = Add(
        "subscription-behind",
        "A subscription is behind",
        "A change of its map has waited for five minutes. The handler fails or is too slow, so the target shows old data.",
        "Read the log of the application, and check the target. If the error names a record that cannot be read, correct or delete that record. If it names a member or a version that the process lacks, deploy a release that has it, or do what the error says. The subscription then continues by itself."
    );

    public static readonly Check SubscriptionStopped = Add(
        "subscription-stopped",
        "No process runs a subscription",
        "Its target gets no changes. The store holds history for it, by default for 24 hours. After that it begins with a new copy.",
        "Start the application that has the subscription. If it is no longer needed, delete it: loom del loom/subscriptions/MAP/NAME/. --prefix"
    );

    public static readonly Check UpdateStopped = Add(
        "update-stopped",
        "An update of many records has stopped halfway",
        "A call of UpdateInStepsAsync with a name has failed, or has stored no step for five minutes. So some records of its map are changed, and others are not.",
        "Read its error with loom map updates MAP, correct the cause, and restart the application. The update then goes on where it has stopped. If no release has this update any more, forget it: loom del MAP/.updates/NAME"
    );

    public static readonly Check TableOrphans = Add(
        "table-orphans",
        "Rows of a table refer to rows that do not exist",
        "A writer has passed by the foreign keys of an EF Core table, for example through a member of an older version. The doctor checks at most 65,536 rows in all, from the start of each table, so there may be more.",
        "Find the rows with a query of the DbContext, and correct or delete them there. If their parents were deleted by mistake, bring those back with loom revert."
    );

    public static IReadOnlyList<Check> All => Known;

    public static Check? Find(string code) =>
        Known.Find(check => string.Equals(check.Code, code, StringComparison.OrdinalIgnoreCase));

    private static Check Add(string code, string title, string cause, string fix)
    {
        Known.Add(new Check(code, title, cause, fix));
        return Known[^1];
    }
}
