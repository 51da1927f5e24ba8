using System.Globalization;
using System.Text;
using Loom.Raft.Consensus;

namespace Loom.Raft.Tests.Consensus;

/// <summary>
/// Runs one transcript in the manner of etcd-io/raft: blocks of commands, <c>----</c>, and what they caused. Members
/// are numbers, times are milliseconds.
/// <code>
/// cluster VOTERS [STANDBYS]      E = 1000 ms, heartbeat 100 ms; options: window=N (appends in flight), append=BYTES, uncommitted=BYTES, pin=MS, headstart=MS (default 0), outsiders=N (run, but are no members yet)
/// time MS                        lets time pass; nobody is woken
/// wake N                         wakes a member; "elect N" lets 2E pass first, so that it campaigns
/// flush N                        completes the flush of what it wrote
/// deliver | deliver A B [COUNT]  delivers all that flies, or all from A to B, or the first of them, once
/// drop | drop A B                loses it
/// settle                         flushes and delivers until nothing moves; quiet: prints only what changed
/// propose N BODY… | flood N COUNT BYTES | config N URL | read N CONTEXT | transfer N TARGET | suspect N PEER | disconnected N PEER | restart N
/// | mayvote N yes|no truncate N INDEX               entries up to there leave the log
/// capture NAME N | install N NAME   takes a snapshot of what is committed at a member; gives it to a member
/// members N MEMBER…              proposes a configuration of these members: 2v voter, 4s standby, 5l learner
/// status [N] | log N | members N role, term, leader, commit, last and durable index; the entries with their stamps;
/// the configuration in force missing                        whom the leader cannot count on, as each member knows it
/// </code>
/// </summary>
internal sealed class Transcript
{
    private const long Millisecond = 1_000_000;

    private readonly StringBuilder response = new();
    private readonly SortedDictionary<string, InstallSnapshot> captured = new(StringComparer.Ordinal);
    private CoreCluster cluster = null!;
    private ulong tag;
    private bool quiet;

    /// <summary>The text with the responses that the cores give now.</summary>
    public string Replay(string text)
    {
        List<string> result = new();
        foreach (
            string block in text.Replace("\r\n", "\n", StringComparison.Ordinal)
                .Split("\n\n", StringSplitOptions.RemoveEmptyEntries)
        )
        {
            string[] input = [.. block.Trim('\n').Split('\n').TakeWhile(line => line != "----")];
            response.Clear();
            foreach (string line in input.Where(line => line.Length > 0 && line[0] != '#'))
            {
                Run(line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
            }

            bool silent = input.All(line => line.Length == 0 || line[0] == '#');
            string said = response.Length == 0 ? "(nothing)\n" : response.ToString();
            result.Add(string.Join('\n', input) + (silent ? "\n" : "\n----\n" + said));
        }

        return string.Join('\n', result);
    }

    private void Run(string[] words)
    {
        switch (words[0])
        {
            case "cluster":
                Open(words);
                break;
            case "time":
                cluster.Now += Number(words[1]) * Millisecond;
                break;
            case "wake":
                Step(words[1], Wake.Instance);
                break;
            case "elect":
                cluster.Now += 2000 * Millisecond;
                Step(words[1], Wake.Instance);
                break;
            case "flush":
                Flush(Node(words[1]));
                break;
            case "deliver":
                Deliver(Take(words));
                break;
            case "drop":
                response.Append(CultureInfo.InvariantCulture, $"dropped {Take(words).Count}\n");
                break;
            case "settle":
                Settle();
                break;
            case "propose":
                Step(
                    words[1],
                    new Propose([
                        .. words[2..]
                            .Select(w => new ProposalItem(++tag, EntryKind.Command, Encoding.UTF8.GetBytes(w))),
                    ])
                );
                break;
            case "flood":
                Step(
                    words[1],
                    new Propose([
                        .. Enumerable
                            .Range(0, (int)Number(words[2]))
                            .Select(_ => new ProposalItem(++tag, EntryKind.Command, new byte[Number(words[3])])),
                    ])
                );
                break;
            case "config":
                Configuration current = Node(words[1]).Core.Configuration;
                Step(
                    words[1],
                    new ProposeConfiguration(
                        current with
                        {
                            Members = [.. current.Members.Select(m => m with { ClientUrls = [words[2]] })],
                        }
                    )
                );
                break;
            case "members" when words.Length > 2:
                Step(words[1], new ProposeConfiguration(Configurations.Parse(words[2..])));
                break;
            case "members":
                response.Append(
                    CultureInfo.InvariantCulture,
                    $"{words[1]}: {Configurations.Format(Node(words[1]).Core.Configuration)}\n"
                );
                break;
            case "read":
                Step(words[1], new ReadIndexRequested((ulong)Number(words[2])));
                break;
            case "transfer":
                Step(words[1], new TransferLeadership(new MemberId((ulong)Number(words[2]))));
                break;
            case "disconnected" or "suspect":
                Step(words[1], new PeerSuspected(new MemberId((ulong)Number(words[2])), words[0] == "disconnected"));
                Step(words[1], Wake.Instance);
                break;
            case "restart":
                Node(words[1]).Restart(cluster.Now);
                break;
            case "truncate":
                Step(words[1], new TruncateLog(Number(words[2])));
                break;
            case "capture":
                InstallSnapshot taken = captured[words[1]] = Node(words[2]).Capture(Node(words[2]).Core.Commit);
                response.Append(
                    CultureInfo.InvariantCulture,
                    $"{words[1]}: {taken.Index}/{taken.Term} configuration {taken.Configuration.Index} of term {taken.SourceTerm}\n"
                );
                break;
            case "install":
                Step(words[1], captured[words[2]]);
                break;
            case "mayvote":
                Node(words[1]).Core.MayVote = words[2] == "yes";
                break;
            case "status":
                foreach (CoreNode node in words.Length > 1 ? [Node(words[1])] : cluster.Nodes)
                {
                    Status(node);
                }

                break;
            case "missing":
                foreach (CoreNode node in cluster.Nodes)
                {
                    List<MemberId> missing = [];
                    node.Core.MissingMembers(missing);
                    response.Append(
                        CultureInfo.InvariantCulture,
                        $"{node.Id}: {(missing.Count == 0 ? "all count" : $"without {string.Join(", ", missing)}")}\n"
                    );
                }

                break;
            case "log":
                foreach (Entry entry in Node(words[1]).Log.Entries)
                {
                    response.Append(
                        CultureInfo.InvariantCulture,
                        $"{TranscriptFormat.Of(entry)} @{entry.ClusterTime / Millisecond}\n"
                    );
                }

                break;
            default:
                throw new FormatException($"unknown command {words[0]}");
        }
    }

    private void Open(string[] words)
    {
        long Option(string name, long standard) =>
            words.FirstOrDefault(w => w.StartsWith(name + "=", StringComparison.Ordinal)) is { } w
                ? Number(w[(name.Length + 1)..])
                : standard;

        int standbys =
            words.Length > 2 && !words[2].Contains('=', StringComparison.Ordinal) ? (int)Number(words[2]) : 0;
        int voters = (int)Number(words[1]);
        Configuration configuration = Configurations.Of(voters, standbys);
        cluster = new CoreCluster(
            configuration,
            n => new RaftCoreOptions
            {
                Self = n.Id,
                Incarnation = ((ulong)n.Life << 8) + n.Id.Value,
                Seed = n.Id.Value,
                InflightMessages = (int)Option("window", 256),
                AppendBytes = Option("append", 256 << 10),
                UncommittedBytes = Option("uncommitted", 64 << 20),
                SnapshotPinNanoseconds = Option("pin", 600_000) * Millisecond,
                HeadStartNanoseconds = Option("headstart", 0) * Millisecond,
                FoundNoLeader = Option("leaderless", 0) == 1,
            },
            (int)Option("outsiders", 0)
        )
        {
            OnSent = TellSent,
        };
    }

    private void Settle()
    {
        quiet = true;
        while (cluster.InFlight.Count > 0 || cluster.Nodes.Any(n => n.Waiting > 0 || n.Log.Flushed < n.Log.Written))
        {
            foreach (CoreNode node in cluster.Nodes)
            {
                Flush(node);
            }

            Deliver(Take(["deliver"]));
        }

        quiet = false;
    }

    private List<Message> Take(string[] words)
    {
        List<Message> taken = cluster.InFlight.FindAll(m =>
            words.Length < 3 || ($"{m.From}" == words[1] && $"{m.To}" == words[2])
        );
        taken = words.Length > 3 ? taken[..(int)Number(words[3])] : taken;
        cluster.InFlight.RemoveAll(taken.Contains);
        return taken;
    }

    private void Deliver(List<Message> messages)
    {
        foreach (Message m in messages)
        {
            Step(m.To.ToString(), new MessageReceived(m));
        }
    }

    private void Flush(CoreNode node)
    {
        Before before = new(node.Core.Role, node.Core.Term, node.Core.Commit, node.SnapshotNeeded);
        Tell(node, before, cluster.Flush(node));
    }

    private void Step(string id, RaftEvent e)
    {
        CoreNode node = Node(id);
        Before before = new(node.Core.Role, node.Core.Term, node.Core.Commit, node.SnapshotNeeded);
        Output output = cluster.Step(node, e);
        if (!quiet)
        {
            foreach (Message m in output.AfterFlush)
            {
                response.Append(CultureInfo.InvariantCulture, $"  after flush {TranscriptFormat.Of(m)}\n");
            }
        }

        Tell(node, before, output);
    }

    private void TellSent(Message m)
    {
        if (!quiet)
        {
            response.Append(CultureInfo.InvariantCulture, $"  sends {TranscriptFormat.Of(m)}\n");
        }
    }

    private readonly record struct Before(RaftRole Role, long Term, long Commit, long SnapshotNeeded);

    private void Tell(CoreNode node, Before before, Output output)
    {
        if (before.Role != node.Core.Role || before.Term != node.Core.Term)
        {
            response.Append(CultureInfo.InvariantCulture, $"{node.Id}: {node.Core.Role} t{node.Core.Term}\n");
        }

        if (before.Commit != node.Core.Commit)
        {
            response.Append(CultureInfo.InvariantCulture, $"{node.Id}: commit {node.Core.Commit}\n");
        }

        if (output.SnapshotAccepted is { } installed)
        {
            response.Append(
                CultureInfo.InvariantCulture,
                $"{node.Id}: snapshot {(installed ? "installed" : "ignored")}\n"
            );
        }

        if (before.SnapshotNeeded != node.SnapshotNeeded)
        {
            response.Append(
                CultureInfo.InvariantCulture,
                $"{node.Id}: {(node.SnapshotNeeded == 0 ? "needs no snapshot" : $"needs a snapshot at {node.SnapshotNeeded} or above")}\n"
            );
        }

        foreach (IGrouping<ProposalRefusal, ProposalResponse> group in output.Proposals.GroupBy(p => p.Refusal))
        {
            string places =
                group.Key == ProposalRefusal.None ? $" from {group.First().Index}/{group.First().Term}" : "";
            response.Append(
                CultureInfo.InvariantCulture,
                $"{node.Id}: {group.Count()} {(group.Key == ProposalRefusal.None ? "appended" : group.Key)}{places}\n"
            );
        }

        foreach (ReadResponse read in output.Reads)
        {
            response.Append(
                CultureInfo.InvariantCulture,
                $"{node.Id}: read {read.RequestId} {(read.Index < 0 ? "ask again" : $"index {read.Index}")}\n"
            );
        }

        if (output.ConfigurationAccepted is { } accepted)
        {
            response.Append(
                CultureInfo.InvariantCulture,
                $"{node.Id}: configuration {(accepted ? "appended" : "refused")}\n"
            );
        }
    }

    private void Status(CoreNode n) =>
        response.Append(
            CultureInfo.InvariantCulture,
            $"{n.Id}: {n.Core.Role} t{n.Core.Term} leader {n.Core.Leader} commit {n.Core.Commit} last {n.Log.LastIndex} durable {n.Log.DurableIndex} configuration {n.Core.Configurations[^1].Index}{(n.Log.BaseIndex > 0 ? $" base {n.Log.BaseIndex}/{n.Log.TermAt(n.Log.BaseIndex)}" : "")}{(n.Core.Pins.Any() ? $" keeps from {n.Core.Pins.Min()}" : "")}\n"
        );

    private CoreNode Node(string id) => cluster.Nodes[Number(id) - 1];

    private static long Number(string word) => long.Parse(word, CultureInfo.InvariantCulture);
}
