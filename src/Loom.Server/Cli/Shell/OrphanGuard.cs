using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// A second process of loom, on Linux, that kills the user's command if <c>loom lock</c> itself is killed.
/// </summary>
/// <remarks>
/// Once the first process is dead, nothing renews the lease, and the command would go on without its lock. The guard's
/// standard input is a pipe from the first process. When that input ends, the guard kills the command and its children.
/// </remarks>
internal sealed class OrphanGuard(Process process) : IDisposable
{
    /// <summary>
    /// The first argument with which <c>loom lock</c> starts a second loom process as its <see cref="OrphanGuard"/>.
    /// </summary>
    public const string Verb = "__guard";

    // Killing takes several rounds, because each one must kill what was started during the round before.
    private const int MaxRounds = 100;

    public int Id { get; } = process.Id;

    /// <summary>
    /// Starts the second loom process, which kills the user's command if <c>loom lock</c> itself is killed.
    /// </summary>
    /// <param name="mark">The environment entry <c>NAME=value</c> by which the guard finds processes whose parent has
    /// ended.</param>
    /// <exception cref="CommandException">The process cannot be started.</exception>
    public static OrphanGuard Start(string mark)
    {
        string program = Environment.ProcessPath!;
        string[] library = Path.GetFileName(program) == "dotnet" ? [Environment.GetCommandLineArgs()[0]] : [];
        try
        {
            return new OrphanGuard(
                Process.Start(new ProcessStartInfo(program, [.. library, Verb, mark]) { RedirectStandardInput = true })!
            );
        }
        catch (Win32Exception exception)
        {
            throw CommandException.Failure(
                $"loom cannot start its second process, so the command was not run: {exception.Message}",
                "check the limit of processes, and run loom again"
            );
        }
    }

    /// <summary>
    /// The main method of the second process that <c>loom lock</c> starts. Its input holds the process id of the user's
    /// command, and ends if <c>loom lock</c> is killed. It waits for that end, and then kills the command and its
    /// descendants.
    /// </summary>
    public static int Run(string mark, Stream input)
    {
        // Take another name. Otherwise "killall -9 loom" would end both processes, and leave the command running.
        _ = NativeCalls.NameThread("lock-guard\0"u8);

        // Ignore the signals that end the first process, such as Ctrl-C, because they reach this one too.
        PosixSignalRegistration[] ignored =
        [
            .. (
                (PosixSignal[])[PosixSignal.SIGHUP, PosixSignal.SIGINT, PosixSignal.SIGQUIT, PosixSignal.SIGTERM]
            ).Select(signal => PosixSignalRegistration.Create(signal, context => context.Cancel = true)),
        ];
        using StreamReader reader = new(input);
        _ = int.TryParse(reader.ReadToEnd(), CultureInfo.InvariantCulture, out int command);
        for (int round = 0; round < MaxRounds; round++)
        {
            List<ProcessTable.Entry> left = ProcessTable
                .Read()
                .Families(entry => entry.Id == command || ProcessTable.HasVariable(entry.Id, mark));
            if (left.TrueForAll(entry => entry.HasEnded))
            {
                break;
            }

            left.ForEach(entry => _ = NativeCalls.Kill(entry.Id, Signals.Kill));
            Thread.Sleep(10);
        }

        Array.ForEach(ignored, registration => registration.Dispose());
        return ExitCode.Ok;
    }

    public void Watch(int command)
    {
        try
        {
            process.StandardInput.Write(command.ToString(CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            // The guard was killed. The first process still stops the command when the lock is lost.
        }
    }

    /// <summary>
    /// Kills the guard process before that can see its input end, so the guard does not kill the user's command.
    /// </summary>
    public void Dispose()
    {
        process.Kill();
        process.WaitForExit();
        process.Dispose();
    }
}
