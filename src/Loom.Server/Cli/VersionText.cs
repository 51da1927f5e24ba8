using System.CommandLine;
using System.Runtime.InteropServices;
using Loom.Etcd.Services;
using Loom.Platform;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli;

/// <summary>The JSON output of <c>loom version</c>.</summary>
internal sealed record VersionOutput(string Version, string EtcdApi, string Runtime) : IJsonOutput;

/// <summary>Defines <c>loom version</c>, and writes the text that it shares with <c>loom serve --version</c>.</summary>
internal static class VersionText
{
    private static string Runtime =>
        $"{RuntimeInformation.FrameworkDescription}, {RuntimeInformation.RuntimeIdentifier}";

    public static Command Create(CommandLineOptions common) =>
        common.SetLocalAction(new("version", "Show the version"), (_, session) =>
        {
            if (session.Data.IsJson)
            {
                session.Data.Json(new VersionOutput(NodeVersion.Text, EtcdVersion.Default.Server, Runtime));
            }
            else
            {
                Write(session.Context.Output);
            }

            return Task.FromResult(ExitCode.Ok);
        });

    public static void Write(TextWriter output)
    {
        output.WriteLine($"loom {NodeVersion.Text}");
        output.WriteLine($"etcd API {EtcdVersion.Default.Server}");
        output.WriteLine(Runtime);
    }
}
