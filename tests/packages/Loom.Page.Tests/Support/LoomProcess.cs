using System.Diagnostics;
using Loom.TestSupport;

namespace Loom.Page.Tests.Support;

/// <summary>The program <c>loom</c> as it is shipped. Its temporary files go into a folder that ends with it.</summary>
internal sealed class LoomProcess : IDisposable
{
    private readonly string directory = Directory.CreateTempSubdirectory("loom-page-").FullName;
    private readonly List<string> lines = [];
    private readonly Process process;

    public LoomProcess(params string[] arguments)
    {
        string[] command = NodeProgram.Command(NodeProgram.Today, arguments);
        process = Process.Start(
            new ProcessStartInfo(command[0], command[1..])
            {
                WorkingDirectory = directory,
                Environment = { ["TMPDIR"] = directory },
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        process.OutputDataReceived += Keep;
        process.ErrorDataReceived += Keep;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public static async Task<(LoomProcess Node, string Url)> ServeAsync(params string[] flags)
    {
        string[] urls = [.. FreePorts.Take(2).Select(port => $"http://127.0.0.1:{port}")];
        LoomProcess node = new([
            "serve",
            "--exit-with-stdin",
            "--listen-client-urls",
            urls[0],
            "--listen-peer-urls",
            urls[1],
            .. flags,
        ]);
        await node.LineAsync("ready:");
        return (node, urls[0]);
    }

    /// <summary>Waits for the first line that has this text.</summary>
    public async Task<string> LineAsync(string text)
    {
        string? found = null;
        await Wait.UntilAsync(() =>
        {
            lock (lines)
            {
                found = lines.Find(line => line.Contains(text, StringComparison.Ordinal));
                return found is null && process.HasExited
                    ? throw new InvalidOperationException(string.Join('\n', lines))
                    : Task.FromResult(found is not null);
            }
        });
        return found!;
    }

    public void Dispose()
    {
        process.Kill(entireProcessTree: true);
        process.WaitForExit();
        process.Dispose();
        Directory.Delete(directory, recursive: true);
    }

    private void Keep(object sender, DataReceivedEventArgs line)
    {
        lock (lines)
        {
            lines.Add(line.Data ?? "");
        }
    }
}
