using System.CommandLine;
using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;
using Loom.Store.Inspection;
using MemberChange = Loom.Client.Protos.Admin.MemberChange;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// The shared part of all commands that change the members: <c>--dry-run</c>, <c>--accept-risk</c>, the call itself,
/// and printing the members afterwards.
/// </summary>
internal sealed class MemberChangeCommand
{
    private readonly CommandLineOptions common;
    private readonly Command command;
    private readonly Option<bool> dryRun = new("--dry-run")
    {
        Description = "only say what the members would be, and what could be lost then",
    };
    private readonly Option<string> risk = new("--accept-risk")
    {
        HelpName = "reason",
        DefaultValueFactory = _ => "",
        Description =
            "make the change even if fewer datacenters or members may be lost afterwards; the reason is logged",
    };

    public MemberChangeCommand(CommandLineOptions common, Command command)
    {
        this.common = common;
        this.command = command;
        command.AddOptions(dryRun, risk);
    }

    /// <summary>
    /// Whether the command needs a read barrier before it lists the members. Set it if the changes are computed from
    /// that list, which a member that is behind would get wrong.
    /// </summary>
    public bool NeedsNewestMembers { get; init; }

    /// <summary>Returns what the command says if it finds nothing left to change.</summary>
    public Func<ParseResult, string> NothingToDo { get; init; } = _ => "the cluster has these members already";

    /// <summary>
    /// Sets the command's action, which sends the requested membership changes to the cluster and prints the resulting
    /// members.
    /// </summary>
    /// <param name="changes">Returns the changes that the user asks for. It gets the current members, to look up
    /// names.</param>
    /// <param name="advice">Returns what to do next, given the members after the change and the cluster's token. It is
    /// null if there is no advice.</param>
    /// <param name="awaited">Returns the name of a member to wait for until it has caught up. If it is null or returns
    /// null, the command does not wait.</param>
    public void SetAction(
        Func<ParseResult, KnownNames, MemberChange[]> changes,
        Func<ParseResult, IReadOnlyList<ClusterMember>, string, string>? advice = null,
        Func<ParseResult, string?>? awaited = null
    ) => common.SetAction(command, async (parsed, session) =>
        {
            MemberChangeCalls calls = new(session);
            MemberReport before = await (NeedsNewestMembers ? calls.NewestAsync() : ReportCalls.FirstAsync(session));
            MemberChange[] wanted = changes(parsed, new KnownNames(before.Members));
            if (wanted.Length == 0 && !NeedsNewestMembers)
            {
                // A member that is behind must not decide that nothing is left to do.
                before = await calls.NewestAsync();
                wanted = changes(parsed, new KnownNames(before.Members));
            }

            if (wanted.Length == 0)
            {
                MemberTable.Write(session.Data, before.Members);
                session.Note($"note: {NothingToDo(parsed)}, and nothing was changed");
                return ExitCode.Ok;
            }

            ChangeMembersRequest request = new()
            {
                AcceptRisk = parsed.GetValue(risk)!,
                DryRun = parsed.GetValue(dryRun),
                Changes = { wanted },
            };
            (MemberReport after, string token) = await calls.SendAsync(request, before.Members);
            MemberTable.Write(session.Data, after.Members);
            foreach (ClusterMember dead in before.Members.Where(old => HasLostAddress(old, request, after)))
            {
                session.Note(
                    $"note: {MemberTable.NameOf(dead)} is dead and had this address, so this change removes it"
                );
            }

            session.Note($"note: {after.Placement}");
            if (Later(after.Members, before.PlacementGoal) is { } later)
            {
                session.Note($"note: {later}");
            }

            if (request.DryRun)
            {
                session.Note("note: dry run, nothing was changed");
            }
            else if (advice is not null)
            {
                session.Note(advice(parsed, after.Members, token));
            }

            if (!request.DryRun && awaited?.Invoke(parsed) is { } name)
            {
                await session.Context.Output.FlushAsync(session.CancellationToken);
                await new MemberWait(session, name).RunAsync(MemberWait.DefaultLimit);
                session.Note($"note: {name} has caught up");
            }

            return ExitCode.Ok;
        });

    private static bool HasLostAddress(ClusterMember old, ChangeMembersRequest request, MemberReport after) =>
        after.Members.All(member => member.Id != old.Id)
        && request.Changes.Any(change => change.PeerUrls.Intersect(old.PeerUrls).Any());

    /// <summary>
    /// Returns a sentence on what the cluster can lose once the joining members have copied the data and vote, because
    /// that is what they were added for. Returns null if no member is joining.
    /// </summary>
    private static string? Later(IReadOnlyList<ClusterMember> members, string goal)
    {
        ClusterMember[] joining = [.. members.Where(m => m.Role == "joining")];
        ClusterMember[] then = [.. members.Except(joining), .. joining.Select(m => m with { Role = "voter" })];
        return joining.Length == 0
            ? null
            : $"once {string.Join(", ", joining.Select(MemberTable.NameOf))} {(joining.Length == 1 ? "has" : "have")} the data and {(joining.Length == 1 ? "votes" : "vote")}: {Losses(then, goal)}";
    }

    private static string Losses(ClusterMember[] members, string goal)
    {
        ClusterView cluster = new(ClusterReport.ListedBy(new MemberReport { Members = members, PlacementGoal = goal }));
        MemberId[] missing = [.. members.Where(m => m.Missing).Select(m => new MemberId(m.Id))];
        return Raft.FurtherLosses.Sentence(cluster.Configuration, missing, noQuorum: false, []);
    }
}

/// <summary>Finds members by what a person calls them: a name, or an id as it is shown.</summary>
internal sealed class KnownNames(IReadOnlyList<ClusterMember> members)
{
    public IReadOnlyList<ClusterMember> All => members;

    /// <summary>Returns whether any member has this name or hexadecimal id.</summary>
    public bool Has(string text) => members.Any(m => m.Name == text) || WithId(text) is not null;

    /// <summary>Returns the member with this name or hexadecimal id.</summary>
    /// <param name="text">The name or the id.</param>
    /// <param name="ifUnknown">A further hint for the error, if there is no such member.</param>
    /// <exception cref="CommandException">There is no such member, or several have that name.</exception>
    public ClusterMember Find(string text, string ifUnknown = "")
    {
        ClusterMember[] named = [.. members.Where(m => m.Name == text)];
        if (named.Length == 1)
        {
            return named[0];
        }

        if (WithId(text) is { } known)
        {
            return known;
        }

        string all = string.Join(", ", members.Select(m => m.Name).Distinct(StringComparer.Ordinal));
        throw named.Length == 0
            ? new CommandException(
                ExitCode.NotFound,
                $"there is no member '{text}'",
                $"the members are {all}{ifUnknown}"
            )
            : CommandException.Usage(
                $"there are {named.Length} members '{text}'",
                $"name one by its id: {string.Join(" or ", named.Select(m => m.Id.ToString("x", CultureInfo.InvariantCulture)))}"
            );
    }

    private ClusterMember? WithId(string text) =>
        ulong.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong id)
            ? members.FirstOrDefault(m => m.Id == id)
            : null;
}
