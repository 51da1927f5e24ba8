using System.Runtime.InteropServices;
using Loom.Platform;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// The user's command and every process that it starts. On Linux, loom adopts those whose parent ends, so a daemon
/// stays in the family. Elsewhere the family is what still descends from the command.
/// </summary>
internal sealed class ProcessFamily : IDisposable
{
    private readonly bool adopts;
    private readonly OrphanGuard? guard;
    private readonly PosixSignalRegistration? childEnds;
    private ChildProcess? command;

    /// <param name="context">A process that runs other things too adopts nothing, and has no guard.</param>
    /// <param name="mark">A <c>NAME=value</c> that only the command will have in its environment.</param>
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

    /// <summary>A process of the family still runs.</summary>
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

    /// <summary>What still runs goes on.</summary>
    public void Dispose()
    {
        childEnds?.Dispose();
        guard?.Dispose();
    }

    private List<ProcessTable.Entry> Members() => ProcessTable.Read().Families(IsChild);

    private bool IsChild(ProcessTable.Entry entry) => entry.Parent == Environment.ProcessId && entry.Id != guard?.Id;

    /// <summary>.NET takes the exit codes only of processes that it started. The adopted ones would stay as zombies.</summary>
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
