using System.CommandLine;
using Loom.AspNetCore.Admin;
using Loom.Platform;
using Loom.Raft.Options;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;
using Loom.Store.Inspection;
using Loom.Store.Options;
using MemberChange = Loom.Client.Protos.Admin.MemberChange;

namespace Loom.Server.Cli.Cluster;

/// <summary><c>loom member</c>: shows the members, and changes them while the cluster runs.</summary>
internal static class MemberCommands
{
    private static readonly Option<string> Peers = new("--peer-urls")
    {
        HelpName = "url,...",
        Required = true,
        Description = "where the other members reach it, e.g. http://10.0.0.4:2380",
    };

    public static Command Create(CommandLineOptions common) =>
        new("member", "Show and change the members of the cluster")
        {
            List(common),
            Add(common),
            Each(common, "promote", "Make learners or standbys voters, all in one step"),
            Each(common, "demote", "Make voters standbys, all in one step: they go on serving reads"),
            Each(common, "remove", "Take members out, all in one step; each learns of it and stops"),
            Replace(common),
            Update(common),
            MemberSync.Create(common),
            MemberWait.Create(common),
            LeadershipCommand.Create(common),
        };

    private static Command List(CommandLineOptions common)
    {
        Command list = new("list", "List the members: id, name, datacenter, role, URLs");
        return common.SetAction(list, async (_, session) =>
        {
            MemberReport status = await ReportCalls.FirstAsync(session);
            MemberTable.Write(session.Data, status.Members);
            foreach (ClusterMember member in status.Members.Where(one => one.Change is not null))
            {
                session.Note(
                    $"note: {MemberTable.NameOf(member)} is {member.Change}; keep it running until that change is committed"
                );
            }

            return ExitCode.Ok;
        });
    }

    private static Command Add(CommandLineOptions common)
    {
        Command command = new(
            "add",
            "Make a place for a new member; start it afterwards, and it becomes a voter once it has the data"
        );
        Argument<string> name = command.Argument<string>("name", "its name, unique in the cluster");
        command.Add(Peers);
        Option<string> datacenter = command.Option<string>(
            "--datacenter",
            "where it stands (default: what the member says of itself)",
            usual: ""
        );
        Option<bool> standby = command.Flag("--standby", "it serves reads, and votes only in place of a lost voter");
        Option<bool> learner = command.Flag("--learner", "it does not vote until: loom member promote");
        Option<bool> wait = command.Flag("--wait", "then wait until it is started and has the data, 1h at most");
        MemberChangeCommand change = new(common, command);
        change.SetAction(
            (parsed, _) =>
            {
                if (parsed.GetValue(standby) && parsed.GetValue(learner))
                {
                    throw CommandException.Usage(
                        "--standby and --learner exclude each other",
                        "leave one out: a standby stays without a vote, a learner waits for loom member promote"
                    );
                }

                MemberChange added = new()
                {
                    Kind = "add",
                    Name = parsed.GetValue(name),
                    Datacenter = parsed.GetValue(datacenter),
                    Role =
                        parsed.GetValue(standby) ? "standby"
                        : parsed.GetValue(learner) ? "learner"
                        : "joining",
                    PeerUrls = { UrlsOf(parsed) },
                };
                return [MemberChangeText.Checked(added)];
            },
            (parsed, members, token) => StartOf(parsed.GetValue(name)!, members, token),
            parsed => parsed.GetValue(wait) ? parsed.GetValue(name) : null
        );
        return command;
    }

    private static Command Each(CommandLineOptions common, string kind, string description)
    {
        Command command = new(kind, description);
        Argument<string[]> named = command.Argument<string[]>(
            "member",
            "names or ids, as loom member list shows them",
            ArgumentArity.OneOrMore
        );

        // The cluster forgets a removed member, so its name looks like a mistyped one. That must stay an error, or a
        // script would go on and stop a member that still votes.
        string ifUnknown = kind == "remove" ? "; if an earlier command has removed it, leave it out" : "";
        new MemberChangeCommand(common, command).SetAction(
            (parsed, members) =>
                [
                    .. parsed
                        .GetValue(named)!
                        .Select(one => new MemberChange { Kind = kind, Id = members.Find(one, ifUnknown).Id }),
                ]
        );
        return command;
    }

    private static Command Replace(CommandLineOptions common)
    {
        Command command = new("replace", "Promote one member and remove another, in one step");
        Argument<string> old = command.Argument<string>("old", "the voter that goes, name or id");
        Argument<string> successor = command.Argument<string>("new", "the learner or standby that takes its place");
        MemberChangeCommand change = new(common, command)
        {
            NothingToDo = parsed =>
                $"{parsed.GetValue(successor)} votes already and the cluster has no member '{parsed.GetValue(old)}', as after a replacement",
        };
        change.SetAction(
            (parsed, members) =>
            {
                ClusterMember next = members.Find(parsed.GetValue(successor)!);
                if (!members.Has(parsed.GetValue(old)!) && next is { Role: "voter", IsStandIn: false, Change: null })
                {
                    return [];
                }

                ClusterMember leaving = members.Find(parsed.GetValue(old)!);

                // If the old voter is dead, the autopilot may have been faster than the operator. The promotion then
                // makes the lent vote permanent.
                bool hasLentVote = next.IsStandIn && leaving.Role == "suspended";
                bool isUnderWay =
                    leaving.Change == ClusterMember.Leaving
                    || (leaving.Change == ClusterMember.LosingVote && next.Change == ClusterMember.GainingVote);
                if (next.Role == "voter" && !hasLentVote && !isUnderWay)
                {
                    // Promoting a voter would change nothing, and all that remained would be a removal that the user
                    // did not ask for.
                    throw CommandException.Usage(
                        $"{next.Name} is a voter already, so it cannot take the place of {leaving.Name}",
                        leaving.Role is "voter" or "suspended"
                            ? $"name a learner or a standby, or take {leaving.Name} out without one: loom member remove {ShellWord.Of(leaving.Name)}"
                            : $"name the member that goes first: loom member replace {ShellWord.Of(next.Name)} {ShellWord.Of(leaving.Name)}"
                    );
                }

                return
                [
                    new MemberChange { Kind = "promote", Id = next.Id },
                    new MemberChange { Kind = "remove", Id = leaving.Id },
                ];
            }
        );
        return command;
    }

    private static Command Update(CommandLineOptions common)
    {
        Command command = new("update", "Say where the other members reach a member from now on");
        Argument<string> named = command.Argument<string>("member", "name or id");
        command.Add(Peers);
        new MemberChangeCommand(common, command).SetAction(
            (parsed, members) =>
            {
                MemberChange updated = new() { Kind = "update", Id = members.Find(parsed.GetValue(named)!).Id };
                updated.PeerUrls.AddRange(UrlsOf(parsed));
                return [MemberChangeText.Checked(updated)];
            }
        );
        return command;
    }

    private static IReadOnlyList<string> UrlsOf(ParseResult parsed) =>
        PeerUrl.CheckAll(Peers.Name, parsed.GetValue(Peers)!);

    /// <summary>
    /// Returns the note on how to start the new member. Its <c>--initial-cluster</c> lists the new member and the
    /// existing ones.
    /// </summary>
    private static string StartOf(string name, IReadOnlyList<ClusterMember> members, string token)
    {
        string list = string.Join(
            ',',
            members
                .Where(m => m.Name.Length > 0)
                .SelectMany(m =>
                    m.PeerUrls.Select(url =>
                        $"{m.Name}{(m.Datacenter.Length > 0 ? "@" + m.Datacenter : "")}{(m.Role == "standby" ? "/standby" : "")}={url}"
                    )
                )
        );
        string tls = list.Contains("=https:", StringComparison.Ordinal)
            ? " --peer-cert-file FILE --peer-key-file FILE --peer-trusted-ca-file FILE"
            : "";
        string ofCluster =
            token.Length == 0 || token == RaftOptionTable.ClusterToken.Default
                ? ""
                : $" --initial-cluster-token '{token.Replace("'", "'\\''", StringComparison.Ordinal)}'";
        return $"note: start it with: loom serve --name {name} --data-dir DIR --listen-client-urls URL --initial-cluster-state existing --initial-cluster '{list}'{ofCluster}{tls}";
    }
}
