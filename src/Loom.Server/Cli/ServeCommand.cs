using System.Collections;
using Loom.Core.Options;
using Loom.Server.Configuration;
using Loom.Server.Errors;
using Loom.Server.Hosting;

namespace Loom.Server.Cli;

/// <summary>
/// Runs <c>loom serve</c>. It has a parser of its own, <see cref="SettingSources"/>, because its flags are etcd's and
/// must be read as etcd reads them.
/// </summary>
internal static class ServeCommand
{
    public const string CheckHelp =
        "With --check it only checks the settings and their certificates, also while the node runs.";

    public static async Task<int> RunAsync(
        IReadOnlyList<string> arguments,
        IDictionary environment,
        TextWriter output,
        TextWriter error,
        Func<ServeSettings, ILoggerFactory, CancellationToken, Task<ILoomReplica>> open,
        CancellationToken stop
    )
    {
        ServeSettings settings;
        try
        {
            SettingSources sources = SettingSources.Read(arguments, environment, File.ReadAllText);
            if (sources.HelpAsked)
            {
                WriteHelp(output);
                return ExitCode.Ok;
            }

            if (sources.VersionAsked)
            {
                VersionText.Write(output);
                return ExitCode.Ok;
            }

            settings = ServeSettings.From(sources);
            if (sources.CheckAsked)
            {
                new NodeHost(settings, open, error).Check();
                output.WriteLine(
                    "The settings and their certificates can be used. Nothing was started, so the ports and the data directory were not tried."
                );
                return ExitCode.Ok;
            }
        }
        catch (LoomException exception)
        {
            ErrorText.Write(error, exception);
            return ExitCode.Usage;
        }
        catch (ConfigurationException exception)
        {
            ErrorText.Write(error, exception.Message, exception.Fix);
            return ExitCode.Usage;
        }

        return await new NodeHost(settings, open, error).RunAsync(stop);
    }

    private static void WriteHelp(TextWriter output)
    {
        output.WriteLine("Usage: loom serve [--name value]...");
        output.WriteLine();
        output.WriteLine("Runs a node. With no option: a cluster of one on 127.0.0.1:2379, its data in ./loom-data.");
        output.WriteLine(
            "Each setting is a flag (--data-dir), a variable (LOOM_DATA_DIR, then ETCD_DATA_DIR) or a key in --config-file; the first of these wins."
        );
        output.WriteLine(CheckHelp);
        output.WriteLine("etcd's other flags are accepted with a warning, so that unit files written for etcd start.");
        output.WriteLine();
        foreach (Setting setting in SettingTable.All.Where(s => s.Use == SettingUse.Works))
        {
            string[] facts = [.. new[] { setting.Default, setting.Bounds }.Where(fact => fact.Length > 0)];
            string text = facts.Length == 0 ? "" : $" [{string.Join("; ", facts)}]";
            output.WriteLine($"  --{setting.Name, -28} {setting.Help}{text}");
        }

        output.WriteLine();
        output.WriteLine("Example, a member of three datacenters:");
        output.WriteLine(
            "  loom serve --name east1 --initial-cluster east1@east=http://10.0.1.1:2380,west1@west=http://10.0.2.1:2380,south1@south=http://10.0.3.1:2380 \\"
        );
        output.WriteLine("    --listen-client-urls http://10.0.1.1:2379 --data-dir /var/lib/loom");
        output.WriteLine("Example, an observer of that cluster:");
        output.WriteLine("  loom serve --observer --seeds http://10.0.1.1:2380,http://10.0.2.1:2380 --datacenter east");
    }
}
