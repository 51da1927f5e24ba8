using System.Runtime.InteropServices;
using Loom.Platform;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Tracks the user's command and every process that it starts, so that all of them can be stopped. On Linux, loom
/// adopts the processes whose parent ends, so a daemon stays in the family. Elsewhere the family is what still descends
/// from the command.
/// </summary>
internal sealed class ProcessFamily : IDisposable
{
    private readonly bool adopts;
    private readonly OrphanGuard? guard;
    private readonly PosixSignalRegistration? childEnds;
    private ChildProcess? command;

    /// <summary>
    /// Prepares to track the processes of a user's command that is about to start, so that all of them can be stopped.
    /// </summary>
    /// <param name="context">Says whether loom owns its process. If not, it adopts nothing and starts no guard.</param>
    /// <param name="mark">An environment entry <c>NAME=value</c> that only the command will have.</param>
    public ProcessFamily(CommandContext context, string mark)
    {
        adopts = context.OwnsProcess && NativeCalls.IsLinux;
        if (adopts && !OperatingSystem.IsWindows())
        {
            _ = NativeCalls.AdoptOrphans();
            guard = OrphanGuard.Start(mark);
            childEnds = PosixSignalRegistration.Create(PosixSignal.SIGCHLD, _ => Reap());
        }
    }

    /// <summary>Whether the user's command, or any process that it has started, still runs.</summary>
    public bool Lives => !command!.Exited.IsCompleted || (adopts && Members().Exists(member => !member.HasEnded));

    public void Begin(ChildProcess started)
    {
        Volatile.Write(ref command, started);
        guard?.Watch(started.Id);
    }

    public void Signal(int number)
    {
        if (adopts)
        {
            Members().ForEach(member => _ = NativeCalls.Kill(member.Id, number));
        }
        else
        {
            command!.Signal(number);
        }
    }

    /// <summary>Stops tracking, and ends the guard. Processes that still run are left running.</summary>
    public void Dispose()
    {
        childEnds?.Dispose();
        guard?.Dispose();
    }

    private List<ProcessTable.Entry> Members() => ProcessTable.Read().Families(IsChild);

    private bool IsChild(ProcessTable.Entry entry) => entry.Parent == Environment.ProcessId && entry.Id != guard?.Id;

    /// <summary>
    /// Reaps the adopted processes that have ended. .NET reaps only those that it started, so the adopted ones would
    /// stay as zombies.
    /// </summary>
    private void Reap()
    {
        if (Volatile.Read(ref command) is not { } started)
        {
            return;
        }

        foreach (ProcessTable.Entry entry in ProcessTable.Read().All)
        {
            if (entry.HasEnded && IsChild(entry) && entry.Id != started.Id)
            {
                _ = NativeCalls.Reap(entry.Id);
            }
        }
    }
}
