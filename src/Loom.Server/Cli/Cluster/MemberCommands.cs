using System.CommandLine;
using Loom.Client.Protos.Admin;
using Loom.Raft.Options;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;
using Loom.Store.Inspection;
using Loom.Store.Options;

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
            return ExitCode.Ok;
        });
    }

    private static Command Add(CommandLineOptions common)
    {
        Argument<string> name = new("name") { Description = "its name, unique in the cluster" };
        Option<string> datacenter = new("--datacenter")
        {
            DefaultValueFactory = _ => "",
            Description = "where it stands (default: what the member says of itself)",
        };
        Option<bool> standby = new("--standby")
        {
            Description = "it serves reads, and votes only in place of a lost voter",
        };
        Option<bool> learner = new("--learner") { Description = "it does not vote until: loom member promote" };
        Option<bool> wait = new("--wait")
        {
            Description = "then wait until it is started and has the data, 1h at most",
        };
        Command command = new(
            "add",
            "Make a place for a new member; start it afterwards, and it becomes a voter once it has the data"
        );
        command.Arguments.Add(name);
        MemberChangeCommand change = new(common, command, Peers, datacenter, standby, learner, wait);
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
                    Name = Listable("name", parsed.GetValue(name)!, "west2"),
                    Datacenter = parsed.GetValue(datacenter) is { Length: > 0 } place
                        ? Listable("datacenter", place, "west")
                        : "",
                    Role =
                        parsed.GetValue(standby) ? "standby"
                        : parsed.GetValue(learner) ? "learner"
                        : "joining",
                    PeerUrls = { UrlsOf(parsed) },
                };
                return [added];
            },
            (parsed, members, token) => StartOf(parsed.GetValue(name)!, members, token),
            parsed => parsed.GetValue(wait) ? parsed.GetValue(name) : null
        );
        return command;
    }

    private static Command Each(CommandLineOptions common, string kind, string description)
    {
        Argument<string[]> named = new("member")
        {
            Arity = ArgumentArity.OneOrMore,
            Description = "names or ids, as loom member list shows them",
        };
        Command command = new(kind, description) { named };
        new MemberChangeCommand(common, command).SetAction(
            (parsed, members) =>
                [.. parsed.GetValue(named)!.Select(one => new MemberChange { Kind = kind, Id = members.Find(one).Id })]
        );
        return command;
    }

    private static Command Replace(CommandLineOptions common)
    {
        Argument<string> old = new("old") { Description = "the voter that goes, name or id" };
        Argument<string> successor = new("new") { Description = "the learner or standby that takes its place" };
        Command command = new("replace", "Promote one member and remove another, in one step") { old, successor };
        new MemberChangeCommand(common, command).SetAction(
            (parsed, members) =>
            {
                ClusterMember leaving = members.Find(parsed.GetValue(old)!);
                ClusterMember next = members.Find(parsed.GetValue(successor)!);
                if (next.Role == "voter")
                {
                    // Promoting it would change nothing: what is left is a removal that was not asked for.
                    throw CommandException.Usage(
                        $"{next.Name} is a voter already, so it cannot take the place of {leaving.Name}",
                        leaving.Role == "voter"
                            ? $"name a learner or a standby, or take {leaving.Name} out without one: loom member remove {leaving.Name}"
                            : $"name the member that goes first: loom member replace {next.Name} {leaving.Name}"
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
        Argument<string> named = new("member") { Description = "name or id" };
        Command command = new("update", "Say where the other members reach a member from now on") { named };
        new MemberChangeCommand(common, command, Peers).SetAction(
            (parsed, members) =>
            {
                MemberChange updated = new() { Kind = "update", Id = members.Find(parsed.GetValue(named)!).Id };
                updated.PeerUrls.AddRange(UrlsOf(parsed));
                return [updated];
            }
        );
        return command;
    }

    private static IReadOnlyList<string> UrlsOf(ParseResult parsed)
    {
        IReadOnlyList<string> urls = PeerUrl.CheckAll(Peers.Name, parsed.GetValue(Peers)!);
        return urls.Count == 0
                ? throw new ConfigurationException(
                    $"{Peers.Name} names no URL",
                    "write where the other members reach it, such as http://10.0.0.4:2380"
                )
            : urls.FirstOrDefault(url => new Uri(url).Host is "0.0.0.0" or "[::]") is { } wild
                ? throw new ConfigurationException(
                    $"no member can be reached at {wild}",
                    "write its address as the other members see it, such as http://10.0.0.4:2380"
                )
            : urls;
    }

    /// <summary>A member is started with a list that holds its name and its datacenter.</summary>
    private static string Listable(string what, string text, string example) =>
        text.Length == 0 || text != text.Trim() || text.AsSpan().ContainsAny(",=@/")
            ? throw CommandException.Usage(
                $"the {what} '{text}' cannot stand in a list of members",
                $"write one without , = @ / and without spaces around it, such as {example}"
            )
            : text;

    /// <summary>How the new member is started: a list with itself and the members that are there.</summary>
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
