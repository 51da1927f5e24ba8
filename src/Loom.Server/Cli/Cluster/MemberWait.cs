using System.CommandLine;
using Loom.Platform;
using Loom.Raft.Options;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// Runs <c>loom member wait</c>, which polls until a member that was added, replaced or restarted has caught up. It has
/// caught up when it has applied what the leader had committed at the first poll that found it connected.
/// </summary>
internal sealed class MemberWait(CommandSession session, string name)
{
    public static readonly TimeSpan DefaultLimit = TimeSpan.FromHours(1);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private long? target;
    private string state = "";

    public static Command Create(CommandLineOptions common)
    {
        DurationOption limit = new("--for", "how long to wait at most", GoDuration.Write(DefaultLimit));
        Command command = new("wait", "Wait until a member has caught up; exit code 9 if it does not in time");
        Argument<string> member = command.Argument<string>("member", "name or id");
        command.Add(limit);
        return common.SetAction(command, async (parsed, session) =>
        {
            ClusterMember ready = await new MemberWait(session, parsed.GetValue(member)!).RunAsync(limit.Read(parsed));
            MemberTable.Write(session.Data, [ready]);
            return ExitCode.Ok;
        });
    }

    /// <summary>Waits until the member has caught up, and returns it.</summary>
    /// <exception cref="CommandException">There is no such member, it has failed, or the time limit has
    /// passed.</exception>
    public async Task<ClusterMember> RunAsync(TimeSpan limit)
    {
        long began = Environment.TickCount64;
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                if (await LookAsync() is { } ready)
                {
                    session.Progress.Clear();
                    return ready;
                }
            }
            catch (CommandException exception)
                when (!isFirst && exception.ExitCode is ExitCode.Unreachable or ExitCode.NoQuorum)
            {
                Show("no member responds");
            }

            if (Environment.TickCount64 - began >= limit.TotalMilliseconds)
            {
                throw new CommandException(
                    ExitCode.Unhealthy,
                    $"{name} has not caught up within {GoDuration.Write(limit)}: {state}",
                    $"look at its log and at loom status; to wait longer, run: loom member wait {ShellWord.Of(name)}"
                );
            }

            await Task.Delay(Pause, session.CancellationToken);
        }
    }

    /// <summary>
    /// Polls the cluster once. Returns the member if it is ready, and otherwise shows the progress and returns null.
    /// </summary>
    private async Task<ClusterMember?> LookAsync()
    {
        MemberReport first = await ReportCalls.FirstAsync(session);
        MemberReport? leader = first.Members.FirstOrDefault(m => m.Id == first.LeaderId) is { } leading
            ? await ReportCalls.OwnAsync(leading, first, session)
            : null;

        // An embedded leader has no client port. Then we must rely on the report of the first member that we asked.
        MemberReport view = leader ?? first;
        if (!view.HasLeader)
        {
            return Show("the cluster has no leader");
        }

        // A member that lost its data is listed twice, until its new id has replaced the old one.
        ClusterMember[] named = [.. view.Members.Where(m => m.Name == name).OrderByDescending(m => m.Connected)];
        ClusterMember member = named.FirstOrDefault() ?? new KnownNames(view.Members).Find(name);
        if (!member.Connected)
        {
            return Show("it is not connected");
        }

        target ??= view.CommitIndex;
        MemberReport? own = await ReportCalls.OwnAsync(member, view, session);
        if (
            own is null
            && leader is null
            && member is { Role: "voter", Missing: false, Change: null }
            && named.Length == 1
        )
        {
            // Neither the member nor the leader has a client port. But the leader tells the others which voters are
            // behind, and this one is not.
            return member;
        }

        return Evaluate(member, own, isReplacing: named.Length > 1);
    }

    private ClusterMember? Evaluate(ClusterMember member, MemberReport? own, bool isReplacing)
    {
        if (own is { Failure.Length: > 0 })
        {
            throw new CommandException(ExitCode.Unhealthy, $"{name} has failed: {own.Failure}", "look at its log");
        }

        if (own is { Copy: { EstimatedBytes: > 0 } copy })
        {
            double share = (double)copy.Bytes / copy.EstimatedBytes;
            return Show("it copies the data", share, OptionText.Size(copy.Bytes));
        }

        // If the member has no client port, use what the leader knows to be on its disk.
        long reached = own?.AppliedIndex ?? member.MatchIndex;
        return reached < target ? Show("it catches up", (double)reached / target, $"{reached} of {target} entries")
            : isReplacing || member.Change is not null || member.Role is "joining" or "suspended"
                ? Show("it waits for its role")
            : member;
    }

    private ClusterMember? Show(string now, double? share = null, string detail = "")
    {
        state = now;
        session.Progress.Show($"{name}: {now}", share, detail);
        return null;
    }
}
