using System.Runtime.InteropServices;
using Loom.Platform;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Catches the signals that would end loom, so that a command can clean up, and passes them on to its child process.
/// </summary>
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

    /// <summary>Registers the signal handlers, if the command owns its process.</summary>
    /// <param name="session">The session, whose cancellation counts as an interrupt.</param>
    /// <param name="isWanted">False to register nothing, so that signals keep their usual effect.</param>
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

    /// <summary>A token that is cancelled by the first signal that asks loom to end.</summary>
    public CancellationToken Stop { get; }

    /// <summary>
    /// The exit code that a shell reports for a program that the received signal has ended: 128 plus its number.
    /// </summary>
    public int ExitCode => 128 + (Volatile.Read(ref received) is > 0 and int number ? number : Interrupt);

    /// <summary>
    /// Starts a child process, to which loom's signals are passed on until it ends. A signal that arrives during the
    /// start is held back until the start returns, because the child may already run, and expect signals, before loom
    /// knows its id.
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
            // A handler that is running now must not cancel a disposed source. The empty list tells it so.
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
        // A terminal sends Ctrl-C to the child as well. Do not pass it on then, because many programs take a second one
        // as "stop without cleaning up".
        bool childHasIt = number is Interrupt or Quit && ProcessTable.IsInForeground();
        lock (gate)
        {
            // Cancel before signalling the child. Otherwise a child that ends at once would seem to have finished
            // normally, and its children would be left running.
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
