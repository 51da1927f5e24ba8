using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Loom.Core.Diagnostics;
using NUnit.Framework;

namespace Loom.TestSupport;

/// <summary>
/// A real program that a test starts, signals, kills and starts again. Its standard input stays open, and all that it
/// prints is kept. Dispose kills it.
/// </summary>
internal class WatchedProcess : IDisposable
{
    private readonly ConcurrentQueue<string> lines = [];
    private ConcurrentQueue<string> errors = [];
    private Process? process;

    public int Id => Current.Id;

    public bool IsRunning => process is { HasExited: false };

    /// <summary>The test has started it, and has not killed or terminated it since. It may have crashed.</summary>
    public bool ShouldRun { get; private set; }

    public int? ExitCode => process is { HasExited: true } ended ? ended.ExitCode : null;

    /// <summary>How often it was started.</summary>
    public int Life { get; private set; }

    /// <summary>Standard output and standard error of all its lives.</summary>
    public IReadOnlyList<string> Lines => lines.ToArray();

    /// <summary>Standard error since its last start.</summary>
    public string Error => string.Concat(errors);

    /// <summary>The process that gets signals.</summary>
    protected virtual int SignalledId => Id;

    private Process Current => process ?? throw new InvalidOperationException("The process was not started.");

    public string Tail(int count = 60) => string.Join('\n', Lines.TakeLast(count));

    public void Start(string program, params IEnumerable<string> arguments) =>
        Start(new ProcessStartInfo(program, arguments));

    public void Start(ProcessStartInfo start)
    {
        process?.Dispose();
        Life++;
        ShouldRun = true;
        ConcurrentQueue<string> ofThisLife = errors = [];
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => OnOutput(line.Data);
        process.ErrorDataReceived += (_, line) =>
        {
            Note(line.Data);
            ofThisLife.Enqueue(line.Data is null ? "" : line.Data + '\n');
        };
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    /// <summary>Adds a line to <see cref="Lines"/>.</summary>
    public void Note(string? line)
    {
        if (line is not null)
        {
            lines.Enqueue(line);
            if (line.Contains(DroppedErrors.Mark, StringComparison.Ordinal))
            {
                FailsOnDroppedBugsAttribute.Report(line);
            }
        }
    }

    public void Say(string line) => Current.StandardInput.WriteLine(line);

    public void CloseInput() => Current.StandardInput.Close();

    /// <summary>Waits for this text in <see cref="Error"/>. The test fails at once if the process ends without it.</summary>
    public async Task WaitUntilSaysAsync(string text)
    {
        await Wait.UntilAsync(() => Says() || !IsRunning, Describe);
        if (!Says())
        {
            // Its last lines may still be in the pipe.
            int code = await WaitForExitAsync();
            Assert.That(Says(), $"exit code {code}, and {Describe()}");
        }

        bool Says() => Error.Contains(text, StringComparison.Ordinal);
        string Describe() => $"no '{text}' in:\n{Error}";
    }

    /// <summary>Waits for the line that <c>loom serve</c> prints when it serves.</summary>
    public Task WaitUntilReadyAsync() => WaitUntilSaysAsync("ready:");

    /// <summary>Returns the exit code. All its output has been read by then.</summary>
    public async Task<int> WaitForExitAsync()
    {
        await Wait.UntilAsync(() => !IsRunning, () => "the process does not end:\n" + Tail());
        await Current.WaitForExitAsync().WaitAsync(Wait.Timeout);
        return Current.ExitCode;
    }

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public Task<int> TerminateAsync()
    {
        ShouldRun = false;
        Signal(15);
        return WaitForExitAsync();
    }

    public void Interrupt() => Signal(2);

    public void Pause() => Signal(19);

    public void Resume() => Signal(18);

    /// <summary>kill -9. It also ends a paused process.</summary>
    public void Kill()
    {
        ShouldRun = false;
        if (IsRunning)
        {
            // A wrapper ends when its child has ended, so the child's files and ports are free afterwards.
            if (SignalledId is var id && id != Id)
            {
                _ = SendSignal(id, 9);
            }
            else
            {
                Current.Kill();
            }

            // Without a timeout this would also wait for the end of the output, which a child may have inherited.
            Current.WaitForExit(Wait.Timeout);
        }
    }

    public virtual void Dispose()
    {
        Kill();
        process?.Dispose();
        process = null;
    }

    /// <summary>Gets each line of standard output, and null at its end.</summary>
    protected virtual void OnOutput(string? line) => Note(line);

    private void Signal(int signal)
    {
        if (IsRunning && SendSignal(SignalledId, signal) != 0)
        {
            throw new InvalidOperationException($"kill({Id}, {signal}) failed");
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int SendSignal(int process, int signal);
}
