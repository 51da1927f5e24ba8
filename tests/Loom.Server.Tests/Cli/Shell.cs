using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// A folder in which shell lines run as a user would type them. <c>loom</c> is in the path, and the folder is the home
/// directory. What still runs at the end is killed.
/// </summary>
internal sealed class Shell : IDisposable
{
    private readonly string home = Directory.CreateTempSubdirectory("loom-shell-").FullName;
    private readonly List<Job> jobs = [];
    private readonly string? endpoints;

    public Shell(string? endpoints = null)
    {
        this.endpoints = endpoints;
        Directory.CreateDirectory(At("bin"));
        string program = string.Join(' ', NodeProgram.Command(NodeProgram.Today).Select(word => $"'{word}'"));

        // Another process writes it: a file that a forked child of this one still has open could not be executed.
        Interop.Run(
            "sh",
            ["-c", "cat >\"$0\"; chmod +x \"$0\"", At("bin/loom")],
            $"#!/bin/sh\nexec {program} \"$@\"\n"
        );
    }

    public string At(string file) => Path.Combine(home, file);

    /// <summary>The text of a file, once a whole line stands in it.</summary>
    public async Task<string> ReadAsync(string file) =>
        (
            await Wait.UntilAsync(
                async () => File.Exists(At(file)) ? await File.ReadAllTextAsync(At(file)) : "",
                text => text.EndsWith('\n'),
                _ => $"{file} was not written. {string.Concat(jobs.Select(job => job.Error))}"
            )
        ).TrimEnd();

    public Task<CommandRun> RunAsync(string line) => Start(line).EndAsync();

    public Job Start(string line) => Start("sh", ["-c", line]);

    /// <summary>Under a pseudo-terminal. The job's output is what the terminal shows, and its input is the keyboard.</summary>
    public Job StartOnTerminal(string line) =>
        Start(Interop.Require("script", "bsdutils"), ["-qefc", "stty cols 100 rows 40; " + line, "/dev/null"]);

    public void Dispose()
    {
        jobs.ForEach(job => job.Dispose());
        Directory.Delete(home, recursive: true);
    }

    private Job Start(string program, string[] arguments)
    {
        ProcessStartInfo start = new(program, arguments)
        {
            WorkingDirectory = home,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string name in start.Environment.Keys.ToArray())
        {
            if (name.Split('_')[0] is "LOOM" or "ETCD" or "ETCDCTL" or "XDG" or "ZDOTDIR" or "NO")
            {
                start.Environment.Remove(name);
            }
        }

        start.Environment["HOME"] = home;
        start.Environment["PATH"] = $"{At("bin")}:{start.Environment["PATH"]}";
        start.Environment["TERM"] = "xterm";
        start.Environment["SHELL"] = "/bin/sh";
        if (endpoints is not null)
        {
            start.Environment["LOOM_ENDPOINTS"] = endpoints;
        }

        jobs.Add(new Job(Process.Start(start)!));
        return jobs[^1];
    }

    /// <summary>A line that runs. Begin it with <c>exec</c> if its program is to get signals.</summary>
    internal sealed class Job : IDisposable
    {
        private readonly Process process;
        private readonly StringBuilder output = new();
        private readonly StringBuilder error = new();
        private readonly Task reading;

        public Job(Process process)
        {
            this.process = process;
            reading = Task.WhenAll(CopyAsync(process.StandardOutput, output), CopyAsync(process.StandardError, error));
        }

        public string Output => Read(output);

        public string Error => Read(error);

        public void Type(string keys) => process.StandardInput.Write(keys);

        public void Signal(string name) =>
            Interop.Run("sh", ["-c", $"kill -{name} {process.Id.ToString(CultureInfo.InvariantCulture)}"]);

        public Task SaysAsync(string text) =>
            Wait.UntilAsync(
                () => Task.FromResult(Output + Error),
                said => said.Contains(text, StringComparison.Ordinal),
                _ => $"'{text}' is not in: {Output}{Error}"
            );

        /// <summary>Waits until the program has ended, and every process that shares its output.</summary>
        public async Task<CommandRun> EndAsync()
        {
            try
            {
                await Task.WhenAll(reading, process.WaitForExitAsync()).WaitAsync(TimeSpan.FromMinutes(2));
            }
            catch (TimeoutException)
            {
                Assert.Fail($"it did not end: {Output}{Error}");
            }

            return new CommandRun(process.ExitCode, Output, Error);
        }

        public void Dispose()
        {
            process.Kill(entireProcessTree: true);
            process.WaitForExit();
            process.Dispose();
        }

        private static string Read(StringBuilder text)
        {
            lock (text)
            {
                return text.ToString();
            }
        }

        private static async Task CopyAsync(StreamReader from, StringBuilder to)
        {
            char[] buffer = new char[4096];
            while (await from.ReadAsync(buffer) is > 0 and int count)
            {
                lock (to)
                {
                    to.Append(buffer, 0, count);
                }
            }
        }
    }
}
