using System.Globalization;
using Loom.Raft;
using Loom.Server.Cli.Shell;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Prints what <c>loom recover</c> has found in the surviving directories, for an operator who must decide, perhaps at
/// night, from which one to continue.
/// </summary>
internal static class RecoverText
{
    /// <summary>
    /// The caveat that <c>loom recover</c> prints about copies of a data directory. A copy from its member's last run
    /// looks like the directory of a member that was cut off, so we cannot always detect it.
    /// </summary>
    private const string NoCopies =
        "one of these directories is an earlier copy, such as a disk snapshot. Not every copy is noticed: leave it out";

    public static void Write(DataWriter data, IReadOnlyList<LoomSurvivor> survivors, LoomRecoveryPlan plan)
    {
        if (data.IsJson)
        {
            data.Json(RecoverOutput.Of(survivors, plan));
            return;
        }

        // The runbook names a directory together with its own report.
        foreach (
            LoomSurvivor survivor in survivors.DistinctBy(one =>
                (one.Machine, one.Path, one.Member, one.LastTerm, one.LastIndex, one.Problem)
            )
        )
        {
            Write(data, survivor);
        }

        foreach (SurvivingArchive archive in plan.Archives.DistinctBy(one => one with { Storage = null }))
        {
            Write(data, archive);
        }

        Conclude(data, survivors, plan);
    }

    /// <summary>
    /// Prints the data directory that <c>loom recover</c> has created, after the recovery plan that has been printed
    /// already. In JSON, this prints the plan too, because both are one object.
    /// </summary>
    public static void WriteMade(
        DataWriter data,
        IReadOnlyList<LoomSurvivor> survivors,
        LoomRecoveryPlan plan,
        LoomRestoreReport made
    )
    {
        if (!data.IsJson)
        {
            RestoreCommand.Write(data, made, dry: false);
            return;
        }

        data.Json(RecoverOutput.Of(survivors, plan), new RestoreOutput(made, dry: false));
    }

    /// <summary>
    /// Returns the names of the members that have an undamaged data directory among the surviving ones, as a phrase
    /// such as "a, b and c".
    /// </summary>
    public static string Sound(IEnumerable<LoomSurvivor> survivors) =>
        Join(
            survivors
                .Where(one => one is { HasState: true, Problem: null, IsJoined: false })
                .Select(one => one.Name)
                .Distinct(),
            "no member"
        );

    private static void Write(DataWriter data, LoomSurvivor survivor)
    {
        data.Fact("directory", $"{survivor.Path} on {survivor.Machine}");
        data.Fact("member", $"{survivor.Name} ({survivor.Member}) of cluster {survivor.ClusterId:x}");
        if (survivor.HasState)
        {
            data.Fact(
                "log",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"ends at entry {survivor.LastIndex} of term {survivor.LastTerm}, last written {survivor.Written:yyyy-MM-dd HH:mm:ss} UTC"
                )
            );
            data.Fact("state", $"revision {survivor.Revision}, {survivor.Keys} keys, epoch {survivor.Epoch}");
        }

        if (survivor is { IsJoined: true, HasState: true })
        {
            data.Fact("joined", "what is damaged here was taken from the other directories, or from records/given-up");
        }

        if (survivor.Problem is { } problem)
        {
            data.Fact("problem", problem);
        }
    }

    private static void Write(DataWriter data, SurvivingArchive archive)
    {
        data.Fact("archive", $"{archive.Place}, as seen from {archive.Machine}");
        if (archive.HasState)
        {
            data.Fact(
                "log",
                $"ends at entry {archive.LastIndex} of term {archive.LastTerm}, complete until {ArchiveErrors.Text(archive.Until)}"
            );
            data.Fact("state", $"revision {archive.Revision}");
        }

        if (archive.Problem is { } problem)
        {
            data.Fact("problem", problem);
        }
    }

    private static void Conclude(DataWriter data, IReadOnlyList<LoomSurvivor> survivors, LoomRecoveryPlan plan)
    {
        foreach (LoomSurvivor other in plan.PassedOver)
        {
            data.Fact("passed over", $"{other.Path}: it would hold most, but it is damaged or out of date");
        }

        if (plan.Best is not { } best)
        {
            data.Fact("best", "none: no directory is in order");
            return;
        }

        if (plan.ForkedArchive is { } forked)
        {
            data.Fact(
                "best",
                $"none: {best.Path} of {best.Name} and the archive in {forked.Place} each have writes that the other lacks"
            );
            return;
        }

        data.Fact(
            "best",
            plan.NewerArchive is { } newer
                ? $"the archive in {newer.Place}: it has writes that {best.Path} of {best.Name} lacks"
                : $"{best.Path} of {best.Name}: its log reaches furthest, as an election would decide"
        );
        if (plan.HasQuorum)
        {
            data.Fact(
                "quorum",
                $"{Sound(survivors)} can go on alone. Start them with these directories: nothing is lost"
            );
            data.Fact("unless", NoCopies);
            return;
        }

        if (plan.NotExamined.Intersect(plan.Open).ToArray() is [_, ..] unseen)
        {
            data.Fact("not seen", $"{Join(unseen, "")}: no directory and no report of them was given");
        }

        if (plan.Archives.Count == 0 && plan.MayLose)
        {
            data.Fact("no archive", "none was compared. If a lost member had one, name it with --archive PLACE");
        }

        data.Fact(
            "kept",
            plan.MayLose ? $"every write up to revision {plan.CommittedRevision}" : "every acknowledged write"
        );
        if (plan.MayLose)
        {
            data.Fact(
                "may be lost",
                $"acknowledged writes after revision {plan.CommittedRevision}: {Witnesses(plan)}{OtherFolders(plan)}"
            );
            data.Fact(
                "observers",
                "one that still runs may have these writes. This saves them, and prints its revision: loom backup save FILE --endpoints OBSERVER"
            );
        }
        else
        {
            data.Fact("unless", NoCopies);
        }

        if (plan.NewerArchive is null && best.Revision > plan.CommittedRevision)
        {
            data.Fact(
                "unconfirmed",
                $"revisions {plan.CommittedRevision + 1} to {best.Revision}. They will stay, even where the client got an error"
            );
        }
    }

    private static string Witnesses(LoomRecoveryPlan plan) =>
        plan is { Missing.Count: 0, NewerArchive: not null } ? "the directories are older copies"
        : plan.Missing.Count == 0 ? "the end of the log cannot be read"
        : $"{Join(plan.Missing, "")} could acknowledge them without these directories";

    /// <summary>Members with local folders each keep an archive, and that of a survivor ends where its log does.</summary>
    private static string OtherFolders(LoomRecoveryPlan plan) =>
        plan.Missing.Count > 0 && plan.Archives.Any(one => !one.Place.Contains("://", StringComparison.Ordinal))
            ? ". If they had backup folders of their own, those may have these writes: check each with --archive PLACE, and go on with the newest"
            : "";

    /// <summary>Joins names as "a, b and c". Returns <paramref name="none"/> if there are no names.</summary>
    public static string Join(IEnumerable<string> names, string none)
    {
        string[] all = [.. names];
        return all.Length switch
        {
            0 => none,
            1 => all[0],
            _ => $"{string.Join(", ", all[..^1])} and {all[^1]}",
        };
    }

    /// <summary>Returns a member's entry in a list of members, in the format of <c>--initial-cluster</c>.</summary>
    public static string ListEntry(string name, Member member) =>
        string.Join(
            ',',
            member.PeerUrls.Select(url =>
                $"{name}@{member.Datacenter}{(member.Role == MemberRole.Standby ? "/standby" : "")}={url}"
            )
        );
}
