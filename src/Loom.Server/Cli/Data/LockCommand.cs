using System.CommandLine;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Defines <c>loom lock NAME -- COMMAND</c> and parses its options. <see cref="LockRun"/> does the work.
/// </summary>
internal static class LockCommand
{
    public static Command Create(CommandLineOptions common)
    {
        DurationOption wait = new(
            "--wait",
            "give up with exit code 75 if the lock is not free within this time; 0: at once [no limit]"
        );
        Command command = new("lock", "Run a command while holding a lock; exit code 76 when the lock is lost");
        Argument<string> name = command.Argument<string>("name", "the lock; etcdctl lock and LoomLock share its queue");
        Option<string> time = command.Option<string>(
            "--ttl",
            "how long the lock outlives a holder that has failed",
            helpName: "duration",
            usual: "10s"
        );
        command.Add(wait);
        command.Add(LockListCommand.Create(common));
        new TrailingCommand("runs under the lock; without one, the lock is held until loom is interrupted").AddTo(
            command
        );
        return common.SetAction(command, async (parsed, session) =>
        {
            (string[] own, Executable? program) = TrailingCommand.Read(parsed, most: 1, "loom lock NAME -- COMMAND");
            TimeSpan? timeout = wait.ReadIfGiven(parsed);
            if (own[0].Length == 0)
            {
                throw CommandException.Usage("the name of the lock is empty", "write a name such as deploy");
            }

            long seconds = OptionValues.Seconds(time.Name, parsed.GetValue(time)!);
            using LockRun run = new(session, own[0], program);
            return await run.RunAsync(TimeSpan.FromSeconds(seconds), timeout);
        });
    }
}
