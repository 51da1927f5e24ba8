using System.CommandLine;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Model;
using ClusterService = Loom.Client.Protos.Admin.Cluster.ClusterClient;

namespace Loom.Server.Cli.Cluster;

/// <summary>One setting in the JSON output of <c>loom config get</c>.</summary>
internal sealed record SettingOutput(string Name, string Value, bool Shared, string Allowed) : IJsonOutput;

/// <summary>The JSON output of <c>loom config set</c>.</summary>
internal sealed record SettingChangeOutput(string Name, string Before, string After, string Effect, bool DryRun)
    : IJsonOutput;

/// <summary><c>loom config</c>: shows the settings of the cluster, and changes them while it runs.</summary>
internal static class ConfigCommands
{
    private static readonly string[] Names = [.. SharedSetting.All.Select(one => one.Name)];

    public static Command Create(CommandLineOptions common) =>
        new("config", "Show and change the settings of the cluster, such as its quota") { Get(common), Set(common) };

    private static Command Get(CommandLineOptions common)
    {
        Argument<string?> name = new("name")
        {
            Arity = ArgumentArity.ZeroOrOne,
            HelpName = "name",
            Description = $"print only the value of this setting: {string.Join(", ", Names)}",
        };
        name.CompletionSources.Add(Names);
        Command command = new("get", "Show the settings of the cluster; needs no quorum") { name };
        return common.SetAction(command, async (parsed, session) =>
        {
            SettingsResponse all = await session.Client.ReadAsync(
                (invoker, call) => new ClusterService(invoker).SettingsAsync(new SettingsRequest(), call)
            );
            SettingValue[] shown = [.. all.Settings];
            if (parsed.GetValue(name) is { } asked)
            {
                shown = [Find(all, asked)];
                session.Data.LineOrJson(shown[0].Value, Json(shown[0]));
            }
            else
            {
                session.Data.Records(shown, Json, "settings", ["NAME", "VALUE"], one => [one.Name, one.Value]);
            }

            foreach (SettingValue own in shown.Where(one => !one.Shared))
            {
                session.Note($"note: the cluster has no value of {own.Name}, so each member goes by its own flags");
            }

            return ExitCode.Ok;
        });
    }

    private static Command Set(CommandLineOptions common)
    {
        Argument<string> name = new("name") { HelpName = "name", Description = string.Join(", ", Names) };
        name.CompletionSources.Add(Names);
        Command command = new("set", "Change a setting for all members; it overrules their flags");
        command.Add(name);
        Argument<string> value = command.Argument<string>(
            "value",
            string.Join('\n', SharedSetting.All.Select(one => $"{one.Name}: {one.Values}."))
        );
        Option<bool> dryRun = command.Flag("--dry-run", "only say what the change would do");
        Option<string> risk = command.Option<string>(
            "--accept-risk",
            "change the placement goal even if less may be lost afterwards; the reason is logged",
            helpName: "reason",
            usual: ""
        );
        return common.SetAction(command, async (parsed, session) =>
        {
            ChangeSettingRequest request = new()
            {
                Name = parsed.GetValue(name)!,
                Value = parsed.GetValue(value)!,
                AcceptRisk = parsed.GetValue(risk)!,
                DryRun = parsed.GetValue(dryRun),
            };
            ChangeSettingResponse change = await session.Client.WriteAsync(
                (invoker, call) => new ClusterService(invoker).ChangeSettingAsync(request, call),
                request.DryRun
            );
            session.Data.LineOrJson(
                $"{request.Name}: '{change.Before}' -> '{change.After}'. {change.Effect}",
                new SettingChangeOutput(request.Name, change.Before, change.After, change.Effect, request.DryRun)
            );
            if (request.DryRun)
            {
                session.Note("note: dry run, nothing was changed");
            }

            return ExitCode.Ok;
        });
    }

    private static SettingValue Find(SettingsResponse all, string name) =>
        all.Settings.FirstOrDefault(one => one.Name == name)
        ?? throw CommandException.Usage(
            $"the cluster has no setting '{name}'",
            $"its settings are {string.Join(", ", all.Settings.Select(one => one.Name))}"
        );

    private static SettingOutput Json(SettingValue one) => new(one.Name, one.Value, one.Shared, one.Allowed);
}
