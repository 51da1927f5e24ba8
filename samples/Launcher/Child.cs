using System.Diagnostics;

namespace LoomSamples;

/// <summary>A process that the launcher has started, with the last lines of its output.</summary>
internal sealed class Child : IDisposable
{
    private const int KeptLines = 30;

    private readonly Queue<string> lines = new();
    private readonly Process process;
    private volatile bool wasKilled;

    public Child(string name, ProcessStartInfo start)
    {
        Name = name;
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        process = Process.Start(start)!;
        process.OutputDataReceived += Keep;
        process.ErrorDataReceived += Keep;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public string Name { get; }

    public bool HasCrashed => process.HasExited && !wasKilled;

    public string Output
    {
        get
        {
            lock (lines)
            {
                return string.Join('\n', lines);
            }
        }
    }

    /// <summary>Sends SIGKILL, as <c>kill -9</c> does. The process gets no chance to save or to say anything.</summary>
    public void Kill()
    {
        wasKilled = true;
        process.Kill();
        process.WaitForExit(TimeSpan.FromSeconds(30));
    }

    public async Task StopAsync()
    {
        wasKilled = true;
        using Process signal = Process.Start("sh", ["-c", $"kill {process.Id}"]);
        await process.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60));
    }

    public void Dispose()
    {
        Kill();
        process.Dispose();
    }

    private void Keep(object sender, DataReceivedEventArgs line)
    {
        lock (lines)
        {
            lines.Enqueue(line.Data ?? "");
            if (lines.Count > KeptLines)
            {
                lines.Dequeue();
            }
        }
    }
}
