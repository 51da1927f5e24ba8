using System.Diagnostics;
using System.Text.RegularExpressions;
using Loom.Bench.Jobs;
using Loom.TestSupport;
using static System.FormattableString;

namespace Loom.Bench.Wide.Records;

/// <summary>Runs <c>loom</c> and <c>psql</c> as an operator does, with their output in a file.</summary>
internal sealed partial class Shell(Addresses addresses)
{
    /// <summary>Marks the first line of an export, whose shape has the default of a <see cref="Guid"/>.</summary>
    private const string ExportHeader = "\"export_of\":";

    /// <summary>The file that has the output of the last command.</summary>
    public string Output => Path.Combine(addresses.Directory, Invariant($"output-{Environment.ProcessId}"));

    /// <summary>The key of each record in <see cref="Output"/>. That is the first <see cref="Guid"/> of its line.</summary>
    public IEnumerable<string> PrintedKeys =>
        File.ReadLines(Output)
            .Where(line => !line.Contains(ExportHeader, StringComparison.Ordinal))
            .Select(line => AnyGuid().Match(line))
            .Where(key => key.Success)
            .Select(key => key.Value);

    /// <returns>Null, as the answer of a call.</returns>
    public Task<object?> LoomAsync(params string[] arguments) =>
        RunAsync(NodeProgram.Command(addresses.LoomProgram!, [.. arguments, "--endpoints", addresses.Loom!]));

    /// <returns>Null, as the answer of a call.</returns>
    public Task<object?> PsqlAsync(string command) =>
        RunAsync([
            PostgresServers.Program("psql"),
            "--no-psqlrc",
            "--csv",
            Invariant($"host=127.0.0.1 port={addresses.PostgresPort} user=postgres sslmode=disable gssencmode=disable"),
            "--command",
            command,
        ]);

    [GeneratedRegex("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")]
    private static partial Regex AnyGuid();

    private async Task<object?> RunAsync(string[] command)
    {
        ProcessStartInfo start = NodeProgram.StartInfo([
            "sh",
            "-c",
            "exec \"$@\" >\"$0\" </dev/null",
            Output,
            .. command,
        ]);
        start.RedirectStandardError = true;
        using Process process = Process.Start(start)!;
        string errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 0
            ? null
            : throw new InvalidOperationException(
                $"'{string.Join(' ', command)}' ended with {process.ExitCode}: {errors}"
            );
    }
}
