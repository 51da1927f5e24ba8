using System.CommandLine;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Runs <c>loom watch</c>, which prints a line or runs a command for each change of a key or a range.
/// </summary>
internal sealed class WatchCommand
{
    // Linux allows 128 KiB for one environment variable, and Windows 32 K characters.
    private const int MaxVariableBytes = 32_000;

    private readonly RangeArguments range = new();
    private readonly TrailingCommand trailing = new("runs for each event, with the value on its standard input");
    private readonly Option<long?> revision = new("--rev") { Description = "begin with the changes of this revision" };
    private readonly Option<bool> previous = new("--prev-kv") { Description = "show the value before each change" };
    private readonly Option<long?> count = new("--count") { Description = "end after this many events" };
    private readonly DurationOption retryFor = new(
        "--reconnect-for",
        "how long to look for another member when the watch breaks",
        GoDuration.Write(CommandClient.DefaultRetryFor)
    );

    public static Command Create(CommandLineOptions common)
    {
        WatchCommand watch = new();
        Command command = new("watch", "Show each change of a key or a range, or run a command for it");
        watch.range.AddTo(command);
        watch.trailing.AddTo(command);
        command.AddOptions(watch.revision, watch.previous, watch.count, watch.retryFor);
        return common.SetAction(command, watch.RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CommandSession session)
    {
        (string[] own, Executable? program) = TrailingCommand.Read(parsed, most: 2, "loom watch KEY -- COMMAND");
        long left = OptionValues.Positive(parsed, count) ?? long.MaxValue;
        WatchQuery query = new(range.Read(parsed, own[0], own.ElementAtOrDefault(1)))
        {
            From = new Revision(OptionValues.Positive(parsed, revision) ?? 0),
            IncludePrevious = parsed.GetValue(previous),
        };
        await using EventFeed feed = new(session.Client, query)
        {
            RetryFor = retryFor.Read(parsed),
            Note = session.Note,
        };

        // Handle signals only if we run a command. Otherwise a signal should end the process, even while it is blocked
        // on the reader of its output.
        using Signals signals = new(session, isWanted: program is not null);
        try
        {
            // The feed returns every second, so a quiet watch also notices that its reader has gone.
            while (left > 0 && !session.Context.IsOutputClosed())
            {
                foreach (WatchEvent change in await ReadAsync(feed, signals.Stop))
                {
                    await HandleAsync(change, query.IncludePrevious, program, session, signals);
                    if (--left == 0)
                    {
                        break;
                    }
                }

                await session.Context.Output.FlushAsync(CancellationToken.None);
            }

            return ExitCode.Ok;
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            return signals.ExitCode;
        }
    }

    private static async Task<IReadOnlyList<WatchEvent>> ReadAsync(EventFeed feed, CancellationToken stop)
    {
        try
        {
            return await feed.ReadAsync(stop);
        }
        catch (HistoryGoneException gone)
        {
            throw new CommandException(
                ExitCode.Failure,
                gone.Message,
                $"read the keys again with loom get --rev {gone.Compacted}, then watch with --rev {gone.Compacted + 1}",
                "LOOM1012"
            );
        }
        catch (CommandException lost) when (lost.ExitCode is ExitCode.Unreachable or ExitCode.NoQuorum && feed.Next > 0)
        {
            throw new CommandException(
                lost.ExitCode,
                lost.Message,
                $"when a member responds again, continue with --rev {feed.Next}",
                lost.Code
            );
        }
    }

    private static async Task HandleAsync(
        WatchEvent change,
        bool withPrevious,
        Executable? program,
        CommandSession session,
        Signals signals
    )
    {
        signals.Stop.ThrowIfCancellationRequested();
        if (program is not null)
        {
            await RunAsync(program, change, session, signals);
        }
        else if (session.Data.IsJson)
        {
            session.Data.Json(new ChangeOutput(change));
        }
        else
        {
            string before = withPrevious ? "\t" + DataWriter.Printable(change.Previous?.Value ?? default) : "";
            session.Data.Line(
                $"{EventText.Revision(change)}\t{EventText.Kind(change)}\t{DataWriter.Printable(change.KeyValue.Key)}\t{DataWriter.Printable(change.KeyValue.Value)}{before}"
            );
        }
    }

    private static async Task RunAsync(Executable program, WatchEvent change, CommandSession session, Signals signals)
    {
        Dictionary<string, string?> variables = new()
        {
            ["LOOM_WATCH_EVENT_TYPE"] = EventText.Kind(change),
            ["LOOM_WATCH_REVISION"] = EventText.Revision(change),
            ["LOOM_WATCH_KEY"] = AsVariable(change.KeyValue.Key),
            ["LOOM_WATCH_VALUE"] = EventText.IsPut(change) ? AsVariable(change.KeyValue.Value) : null,
            ["LOOM_WATCH_PREVIOUS_VALUE"] = change.Previous is { } before ? AsVariable(before.Value) : null,
        };
        using ChildProcess child = signals.Start(() =>
            ChildProcess.Start(program, variables, change.KeyValue.Value, session.Context)
        );
        int code = await child.Exited;
        signals.Stop.ThrowIfCancellationRequested();
        if (code != 0)
        {
            throw new CommandException(
                code,
                $"{program.Name} ended with exit code {code} for the key {DataWriter.Printable(change.KeyValue.Key)}",
                $"to run it again for all events of that revision, watch with --rev {change.KeyValue.ModRevision.Number}"
            );
        }
    }

    /// <summary>
    /// Returns the bytes as the text of an environment variable, or null if a variable cannot hold them unchanged.
    /// </summary>
    private static string? AsVariable(ReadOnlyMemory<byte> bytes) =>
        bytes.Length <= MaxVariableBytes && !bytes.Span.Contains((byte)0) ? DataWriter.TryText(bytes) : null;
}
