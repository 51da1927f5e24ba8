using System.Diagnostics;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>A real PostgreSQL on a loopback port, which sorts text by code points and never waits for its disk.</summary>
internal sealed class PostgresServer : IDisposable
{
    private const string DebianFolder = "/usr/lib/postgresql";

    private readonly string programs = FindPrograms();
    private readonly int port = FreePorts.Take();

    // Not in TMPDIR: the user postgres may not enter that.
    private readonly string directory = $"/tmp/loom-postgres-{Guid.NewGuid():N}";

    public string ConnectionString =>
        $"Host=127.0.0.1;Port={port};Username=postgres;Timeout=120;Command Timeout=120;SSL Mode=Disable;GSS Encryption Mode=Disable";

    public void Start(params string[] settings)
    {
        string[] all = ["fsync=off", "jit=off", "autovacuum=off", "unix_socket_directories=", .. settings];
        Run("initdb", "--username=postgres", "--auth=trust", "--no-sync", "--locale=C", "--encoding=UTF8");
        Run(
            "pg_ctl",
            "start",
            "--wait",
            $"--log={directory}/log",
            "-o",
            $"-p {port} -h 127.0.0.1 -c {string.Join(" -c ", all)}"
        );
    }

    public void Dispose()
    {
        if (File.Exists($"{directory}/postmaster.pid"))
        {
            Run("pg_ctl", "stop", "--wait", "--mode=immediate");
        }

        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>Debian has a folder for each version, and none is on the PATH.</summary>
    private static string FindPrograms()
    {
        string? found = (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator)
            .Concat(
                Directory.Exists(DebianFolder)
                    ? Directory.GetDirectories(DebianFolder).Select(version => version + "/bin")
                    : []
            )
            .FirstOrDefault(folder => File.Exists(Path.Combine(folder, "initdb")));
        if (found is null)
        {
            TestRun.Lack("PostgreSQL is not installed (apt-get install postgresql)");
        }

        return found;
    }

    /// <summary>PostgreSQL refuses to run as root.</summary>
    private void Run(string program, params string[] arguments)
    {
        string[] asUser = Environment.IsPrivilegedProcess
            ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"]
            : [];
        string[] line = [.. asUser, Path.Combine(programs, program), $"--pgdata={directory}", .. arguments];
        using Process process = Process.Start(
            new ProcessStartInfo(line[0], line[1..]) { WorkingDirectory = "/tmp", RedirectStandardOutput = true }
        )!;
        process.BeginOutputReadLine();
        if (!process.WaitForExit(Wait.Timeout) || process.ExitCode != 0)
        {
            Assert.Fail($"{program} has failed. Its errors are on the standard error.");
        }
    }
}
