using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// A second process of loom, on Linux. If the first one is killed, no lease is renewed, and the user's command would go
/// on without its lock. The guard then reads the end of its input, and kills the command and its children.
/// </summary>
internal sealed class OrphanGuard(Process process) : IDisposable
{
    /// <summary>The first argument of the guard's process.</summary>
    public const string Verb = "__guard";

    // Each round kills what was started during the one before.
    private const int MaxRounds = 100;

    public int Id { get; } = process.Id;

    /// <param name="mark">The <c>NAME=value</c> by which it finds processes whose parent has ended.</param>
    /// <exception cref="CommandException">It cannot be started.</exception>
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

    /// <summary>The guard's own process.</summary>
    public static int Run(string mark, Stream input)
    {
        // Under the name loom, `killall -9 loom` would end both processes and leave the command running.
        _ = NativeCalls.NameThread("lock-guard\0"u8);

        // What ends the first process, such as Ctrl-C, reaches this one too.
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

    /// <summary>Ends the guard before its input ends, so it kills nothing.</summary>
    public void Dispose()
    {
        process.Kill();
        process.WaitForExit();
        process.Dispose();
    }
}
