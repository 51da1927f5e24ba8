using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Loom.Bench.Cluster;

/// <summary>A process of a peer: killed with the bench, its output kept in a file.</summary>
internal sealed partial class ChildProcess : IDisposable
{
    private const int Terminate = 15;
    private static readonly double TicksPerSecond = 100.0;
    private readonly Process process;
    private readonly StreamWriter log;

    private ChildProcess(Process process, StreamWriter log)
    {
        this.process = process;
        this.log = log;
    }

    public int Id => process.Id;

    public bool HasExited => process.HasExited;

    public StreamWriter Input => process.StandardInput;

    /// <summary>Lines of standard output, for processes that are talked to.</summary>
    public StreamReader Output => process.StandardOutput;

    public static ChildProcess Start(string file, IEnumerable<string> arguments, string logFile, bool talk = false)
    {
        ProcessStartInfo info = new(file)
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
            RedirectStandardInput = talk,
        };
        foreach (string argument in arguments)
        {
            info.ArgumentList.Add(argument);
        }

        Process process = Process.Start(info) ?? throw new InvalidOperationException($"cannot start {file}");
        StreamWriter log = new(logFile, append: true) { AutoFlush = true };
        process.ErrorDataReceived += (_, e) => Write(log, e.Data);
        process.BeginErrorReadLine();
        if (!talk)
        {
            process.OutputDataReceived += (_, e) => Write(log, e.Data);
            process.BeginOutputReadLine();
        }

        return new ChildProcess(process, log);
    }

    /// <summary>This bench itself in another role.</summary>
    public static ChildProcess StartSelf(IEnumerable<string> arguments, string logFile, string? build = null)
    {
        if (build is not null)
        {
            return Start("dotnet", [build, .. arguments], logFile, talk: true);
        }

        string self = Environment.ProcessPath ?? "dotnet";
        return Path.GetFileNameWithoutExtension(self) == "dotnet"
            ? Start(self, [Path.Combine(AppContext.BaseDirectory, "Loom.Bench.dll"), .. arguments], logFile, talk: true)
            : Start(self, arguments, logFile, talk: true);
    }

    /// <summary>User and system time so far, all threads.</summary>
    public double CpuSeconds()
    {
        try
        {
            string stat = File.ReadAllText($"/proc/{process.Id}/stat");
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return (
                    long.Parse(fields[11], CultureInfo.InvariantCulture)
                    + long.Parse(fields[12], CultureInfo.InvariantCulture)
                ) / TicksPerSecond;
        }
        catch (IOException)
        {
            return 0;
        }
    }

    public long ResidentBytes()
    {
        foreach (string line in File.ReadLines($"/proc/{process.Id}/status"))
        {
            if (line.StartsWith("VmRSS:", StringComparison.Ordinal))
            {
                return long.Parse(
                        line["VmRSS:".Length..].Replace("kB", "", StringComparison.Ordinal),
                        CultureInfo.InvariantCulture
                    ) * 1024;
            }
        }

        return 0;
    }

    /// <summary>A counter of <c>/proc/PID/io</c>.</summary>
    public long Io(string name) =>
        long.Parse(
            File.ReadLines($"/proc/{process.Id}/io").Select(line => line.Split(':')).First(line => line[0] == name)[1],
            CultureInfo.InvariantCulture
        );

    /// <summary>kill -9.</summary>
    public void Kill()
    {
        if (!process.HasExited)
        {
            process.Kill();
            process.WaitForExit(5000);
        }
    }

    /// <summary>SIGSTOP, or SIGCONT.</summary>
    public void Freeze(bool isFrozen)
    {
        int signal = isFrozen ? 19 : 18;
        if (SendSignal(process.Id, signal) != 0)
        {
            throw new InvalidOperationException($"kill({process.Id}, {signal}) failed");
        }
    }

    /// <summary>SIGTERM, and the time until the process has ended.</summary>
    public async Task<TimeSpan> TerminateAsync(CancellationToken token)
    {
        long start = Stopwatch.GetTimestamp();
        if (SendSignal(process.Id, Terminate) != 0)
        {
            throw new InvalidOperationException($"kill({process.Id}, {Terminate}) failed");
        }

        await process.WaitForExitAsync(token).WaitAsync(TimeSpan.FromSeconds(30), token);
        return Stopwatch.GetElapsedTime(start);
    }

    public void Dispose()
    {
        Kill();
        process.Dispose();
        lock (log)
        {
            log.Dispose();
        }
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int SendSignal(int process, int signal);

    private static void Write(StreamWriter log, string? line)
    {
        lock (log)
        {
            if (line is not null && log.BaseStream is { CanWrite: true })
            {
                log.WriteLine(line);
            }
        }
    }
}
