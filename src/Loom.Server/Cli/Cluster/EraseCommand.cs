using System.CommandLine;
using System.Diagnostics;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// Defines <c>loom erase</c>, which removes deleted values from the files of all replicas, and reports on each replica.
/// </summary>
internal static class EraseCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(15);

    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "erase",
            "Remove all deleted and replaced values from the files of every replica, for good; delete or overwrite the keys first"
        );
        MomentOptions until = new("--until", "--until-rev", "keep the history from this {0} on");
        command.AddOptions(until.Both);
        DurationOption wait = new("--wait", "how long to wait for the replicas; they go on afterwards", "10m");
        command.Add(wait);
        Option<bool> yes = command.Flag("--yes", "do not ask");
        return common.SetAction(command, async (parsed, session) =>
        {
            TimeSpan limit = wait.Read(parsed);
            long? revision = await RevisionOfAsync(until, parsed, session);
            RequireConsent(session, parsed.GetValue(yes), revision);
            EraseTarget target = await session.Client.WriteAsync(
                (invoker, call) =>
                    new Examination.ExaminationClient(invoker).EraseAsync(new() { Revision = revision ?? 0 }, call)
            );
            EraseProgressResponse progress = await AwaitAsync(session, target, limit);
            Write(session, target, progress);
            if (revision is not null)
            {
                session.Note(
                    $"note: what was deleted or replaced after revision {target.Revision} is not erased. For that, run loom erase without --until"
                );
            }

            return progress.Replicas.All(replica => replica.IsErased) ? ExitCode.Ok : ExitCode.Warning;
        });
    }

    private static async Task<long?> RevisionOfAsync(MomentOptions until, ParseResult parsed, CommandSession session)
    {
        try
        {
            return await until.ReadAsync(parsed, session);
        }
        catch (CommandException old) when (old.Code == LoomError.NameOf(LoomErrorCode.Compacted))
        {
            // The history is already shorter than what the user wants to keep. So erase only what has been compacted.
            return 1;
        }
    }

    private static void RequireConsent(CommandSession session, bool isGiven, long? revision)
    {
        string history = revision is null ? "all history" : $"the history before revision {revision}";
        if (
            !isGiven
            && session.Context.Ask?.Invoke($"Drop {history}? No earlier mistake can be reverted afterwards.") != true
        )
        {
            throw CommandException.Failure(
                $"nothing was changed: an erase drops {history}",
                "to erase, run the command again with --yes"
            );
        }
    }

    private static async Task<EraseProgressResponse> AwaitAsync(
        CommandSession session,
        EraseTarget target,
        TimeSpan limit
    )
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            EraseProgressResponse progress = await session.Client.ReadAsync(
                (invoker, call) => new Examination.ExaminationClient(invoker).GetEraseProgressAsync(target, call),
                CallTimeout
            );
            if (!progress.IsUnderWay || Stopwatch.GetElapsedTime(start) >= limit)
            {
                session.Progress.Clear();
                return progress;
            }

            session.Progress.Show(
                "erasing",
                (double)progress.Replicas.Count(one => one.IsErased) / progress.Replicas.Count
            );
            await Task.Delay(Pause, session.CancellationToken);
        }
    }

    private static void Write(CommandSession session, EraseTarget target, EraseProgressResponse progress)
    {
        ErasedOutput[] replicas =
        [
            .. progress.Replicas.Select(one => new ErasedOutput(
                one.Name,
                one.IsObserver ? "observer" : "member",
                one.IsErased,
                DataWriter.NullIfEmpty(one.Problem)
            )),
        ];
        if (session.Data.IsJson)
        {
            session.Data.Json(new EraseOutput(target.Revision, replicas, [.. progress.OtherCopies]));
            return;
        }

        session.Data.Table(
            ["REPLICA", "KIND", "STATE"],
            [.. replicas.Select(one => (IReadOnlyList<string>)[one.Name, one.Kind, one.Erased ? "erased" : "NOT YET"])]
        );
        foreach (string copy in progress.OtherCopies)
        {
            session.Data.Line($"may still hold the values: {copy}");
        }

        foreach (ErasedOutput one in replicas.Where(one => !one.Erased || one.Problem is not null))
        {
            string next = one.Erased ? "" : " It erases by itself when it runs. Until then, loom doctor reports it.";
            session.Note($"warning: {one.Name}: {one.Problem ?? "It has not finished."}{next}");
        }

        session.Note(
            "note: Loom does not know of backups that you have saved yourself, or of observers that are not connected"
        );
    }
}

/// <summary>The result of <c>loom erase</c>.</summary>
internal sealed record EraseOutput(long Revision, ErasedOutput[] Replicas, string[] OtherCopies) : IJsonOutput;

/// <summary>One member or observer in the result of <c>loom erase</c>.</summary>
internal sealed record ErasedOutput(string Name, string Kind, bool Erased, string? Problem);
