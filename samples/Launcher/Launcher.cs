using System.Runtime.InteropServices;

namespace LoomSamples;

/// <summary>
/// A sample is one program with two roles. Started by you, it tells a story. The story starts copies of the program,
/// and these are the servers. Your own application needs nothing of this.
/// </summary>
public static class Launcher
{
    internal const string ServerVariable = "LOOM_SAMPLE_SERVER";

    /// <summary>
    /// In a server, returns at once. Otherwise it runs the story, cleans up, and ends the process. The exit code is 0 if
    /// all checks held, 1 if one did not, and 130 after an interrupt.
    /// </summary>
    public static async Task TellUnlessServerAsync(Func<Fleet, Task> story)
    {
        if (Environment.GetEnvironmentVariable(ServerVariable) is null)
        {
            Environment.Exit(await TellAsync(story));
        }

        new Thread(EndWithLauncher) { IsBackground = true }.Start();
    }

    /// <summary>Tells the reader what happens.</summary>
    public static void Say(string line) => Console.WriteLine(line);

    /// <summary>Prints a claim that holds. A claim that does not hold ends the sample.</summary>
    /// <exception cref="SampleFailedException">The claim does not hold.</exception>
    public static void Check(bool holds, string claim) =>
        Say(holds ? $"  ok: {claim}" : throw new SampleFailedException($"This claim does not hold: {claim}"));

    private static async Task<int> TellAsync(Func<Fleet, Task> story)
    {
        using CancellationTokenSource interrupt = new();
        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = true;
            interrupt.Cancel();
        }

        using PosixSignalRegistration onCtrlC = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
        using PosixSignalRegistration onTerm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
        using Fleet fleet = new(interrupt.Token);
        try
        {
            await story(fleet).WaitAsync(interrupt.Token);
            Say("All checks held.");
            return 0;
        }
        catch (Exception) when (interrupt.IsCancellationRequested)
        {
            return 130;
        }
        catch (Exception exception)
        {
            Console.Error.Write(fleet.LastOutput());
            Console.Error.WriteLine($"FAILED: {(exception is SampleFailedException ? exception.Message : exception)}");
            return 1;
        }
    }

    /// <summary>A server's input closes when the launcher ends in any way. So no server is left behind.</summary>
    private static void EndWithLauncher()
    {
        Console.In.ReadToEnd();
        Environment.Exit(1);
    }
}
