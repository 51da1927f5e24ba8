using System.Diagnostics;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Samples.Tests;

/// <summary>Runs commands as a reader would type them.</summary>
internal static class Shell
{
    /// <summary>Below the ten minutes after which .ci/run ends a test without its output.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(8);

    public static bool Has(string program) =>
        $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin"
            .Split(':')
            .Any(folder => File.Exists(Path.Combine(folder, program)));

    public static void Require(string program)
    {
        if (!Has(program))
        {
            TestRun.Lack($"{program} is not installed");
        }
    }

    /// <summary>Runs a script in bash until a command fails. A script that takes too long is killed with its children.</summary>
    public static async Task<(int ExitCode, string Output, string Errors)> RunAsync(string script, string directory)
    {
        ProcessStartInfo start = new("bash", ["-e", "-c", script])
        {
            WorkingDirectory = directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["LOOM"] = TestRun.Repository,
                ["no_proxy"] = $"127.0.0.1,{Environment.GetEnvironmentVariable("no_proxy")}",

                // A build server that stays would keep the output open.
                ["MSBUILDDISABLENODEREUSE"] = "1",
            },
        };
        using Process bash = Process.Start(start)!;
        Task<string> output = bash.StandardOutput.ReadToEndAsync();
        Task<string> errors = bash.StandardError.ReadToEndAsync();
        using CancellationTokenSource limit = new(Timeout);
        await using (limit.Token.Register(() => bash.Kill(entireProcessTree: true)))
        {
            await bash.WaitForExitAsync();
        }

        await Task.WhenAll(output, errors).WaitAsync(TimeSpan.FromMinutes(1));
        TestContext.Out.WriteLine(await output);
        return (bash.ExitCode, await output, await errors);
    }
}
