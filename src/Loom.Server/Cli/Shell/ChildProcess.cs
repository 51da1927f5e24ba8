using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Server.Errors;
using Loom.Server.Hosting;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// A run of the user's program. It shares loom's terminal, output and process group, as if a shell had started it.
/// </summary>
internal sealed class ChildProcess : IDisposable
{
    private const int BrokenPipe = 13;

    private readonly Process process;

    private ChildProcess(Process process, ReadOnlyMemory<byte>? input)
    {
        this.process = process;
        Id = process.Id;
        if (input is { } bytes)
        {
            _ = FeedAsync(process.StandardInput.BaseStream, bytes);
        }

        Exited = WaitAsync();
    }

    public int Id { get; }

    /// <summary>
    /// A task for the program's exit code, which is 128 plus the signal's number if a signal ended it.
    /// </summary>
    public Task<int> Exited { get; }

    /// <summary>Starts the user's program.</summary>
    /// <param name="program">What to run.</param>
    /// <param name="variables">The environment variables to add to loom's own. A null value removes the
    /// variable.</param>
    /// <param name="input">The program's standard input, or null to share that of loom.</param>
    /// <param name="context">Says whether settings of the whole process may be changed.</param>
    /// <exception cref="CommandException">It cannot be started.</exception>
    public static ChildProcess Start(
        Executable program,
        Dictionary<string, string?> variables,
        ReadOnlyMemory<byte>? input,
        CommandContext context
    )
    {
        ProcessStartInfo start = new(program.File, program.Arguments) { RedirectStandardInput = input is not null };
        foreach ((string name, string? value) in variables)
        {
            start.Environment.Remove(name);
            if (value is not null)
            {
                start.Environment[name] = value;
            }
        }

        try
        {
            return new ChildProcess(context.OwnsProcess ? StartAsShellsDo(start) : Process.Start(start)!, input);
        }
        catch (Win32Exception exception)
        {
            throw new CommandException(
                ExitCode.ProgramNotStarted,
                $"{program.Name} cannot be started: {Marshal.GetPInvokeErrorMessage(exception.NativeErrorCode)}",
                "check that the file is executable, and that a script begins with #!"
            );
        }
    }

    /// <summary>
    /// Sends a signal to the program, unless it has ended. <see cref="Signals.Kill"/> ends the program and its
    /// children, and is the only one that works on Windows, which has no signals.
    /// </summary>
    public void Signal(int number)
    {
        if (Exited.IsCompleted)
        {
            return;
        }

        if (number != Signals.Kill && (NativeCalls.IsLinux || NativeCalls.IsMacOS))
        {
            _ = NativeCalls.Kill(Id, number);
        }
        else if (number == Signals.Kill)
        {
            try
            {
                process.Kill(entireProcessTree: true);
            }
            catch (Exception exception) when (exception is Win32Exception or AggregateException)
            {
                // The process belongs to another user. The caller will see that it does not end.
            }
        }
    }

    public void Dispose() => process.Dispose();

    /// <summary>
    /// Starts a process without two settings that it would inherit from loom: the umask that makes new files private,
    /// and .NET's ignoring of SIGPIPE. With SIGPIPE ignored, the writer of a pipeline in the user's command would
    /// outlive its reader.
    /// </summary>
    private static Process StartAsShellsDo(ProcessStartInfo start)
    {
        PrivateFiles.NoLonger();
        if (!NativeCalls.IsLinux && !NativeCalls.IsMacOS)
        {
            return Process.Start(start)!;
        }

        nint before = NativeCalls.SetSignalAction(BrokenPipe, 0);
        try
        {
            return Process.Start(start)!;
        }
        finally
        {
            _ = NativeCalls.SetSignalAction(BrokenPipe, before);
        }
    }

    private static async Task FeedAsync(Stream input, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            await using (input)
            {
                await input.WriteAsync(bytes);
            }
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // The program need not read its input.
        }
    }

    private async Task<int> WaitAsync()
    {
        await process.WaitForExitAsync();
        return process.ExitCode;
    }
}
