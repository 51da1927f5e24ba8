using System.Runtime.InteropServices;
using Loom.Platform;

namespace Loom.Server.Cli.Shell;

/// <summary>Takes the signals that would end loom, so that a command can clean up, and passes them on to its child.</summary>
internal sealed class Signals : IDisposable
{
    public const int Kill = 9;
    public const int Terminate = 15;
    private const int HangUp = 1;
    private const int Interrupt = 2;
    private const int Quit = 3;
    private const int LinuxUser1 = 10;
    private const int LinuxUser2 = 12;

    private readonly List<PosixSignalRegistration> registrations = [];
    private readonly CancellationTokenSource stop;
    private readonly Lock gate = new();
    private ChildProcess? child;
    private int received;

    /// <param name="session">Its cancellation counts as an interrupt.</param>
    /// <param name="isWanted">False: signals keep their usual effect.</param>
    public Signals(CommandSession session, bool isWanted = true)
    {
        stop = CancellationTokenSource.CreateLinkedTokenSource(session.CancellationToken);
        Stop = stop.Token;
        if (!isWanted || !session.Context.OwnsProcess)
        {
            return;
        }

        Take(PosixSignal.SIGHUP, HangUp);
        Take(PosixSignal.SIGINT, Interrupt);
        Take(PosixSignal.SIGQUIT, Quit);
        Take(PosixSignal.SIGTERM, Terminate);
        if (NativeCalls.IsLinux)
        {
            Take((PosixSignal)LinuxUser1, LinuxUser1);
            Take((PosixSignal)LinuxUser2, LinuxUser2);
        }
    }

    /// <summary>Cancelled by the first signal that asks for the end.</summary>
    public CancellationToken Stop { get; }

    /// <summary>As a shell reports a program that this signal ended.</summary>
    public int ExitCode => 128 + (Volatile.Read(ref received) is > 0 and int number ? number : Interrupt);

    /// <summary>
    /// Starts a child, which gets the signals until it ends. A signal that comes during the start waits for it: the
    /// child may already run, and expect signals, before loom knows its id.
    /// </summary>
    /// <exception cref="OperationCanceledException">A signal has asked for the end, so nothing was started.</exception>
    public ChildProcess Start(Func<ChildProcess> start)
    {
        lock (gate)
        {
            Stop.ThrowIfCancellationRequested();
            return child = start();
        }
    }

    public void Dispose()
    {
        registrations.ForEach(registration => registration.Dispose());
        lock (gate)
        {
            // A handler that runs just now must not cancel a disposed source.
            registrations.Clear();
            stop.Dispose();
        }
    }

    private void Take(PosixSignal signal, int number) =>
        registrations.Add(PosixSignalRegistration.Create(signal, context =>
            {
                context.Cancel = true;
                Handle(number);
            }));

    private void Handle(int number)
    {
        // A terminal sends Ctrl-C to the child as well. Many programs take a second one as "stop without cleaning up".
        bool childHasIt = number is Interrupt or Quit && ProcessTable.IsInForeground();
        lock (gate)
        {
            // First, or a child that ends at once would seem to have finished, and its children would stay.
            if (number is not (LinuxUser1 or LinuxUser2) && received == 0 && registrations.Count > 0)
            {
                received = number;
                _ = stop.CancelAsync();
            }

            if (!childHasIt)
            {
                child?.Signal(number);
            }
        }
    }
}
