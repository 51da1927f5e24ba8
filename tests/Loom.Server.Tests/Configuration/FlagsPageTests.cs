using System.Globalization;
using System.Text;
using Loom.Server.Configuration;
using Loom.TestSupport;

namespace Loom.Server.Tests.Configuration;

/// <summary>
/// docs/reference/flags.md is the table of settings and nothing else: every flag of etcd 3.4 and 3.5, and ours.
/// LOOM_RECORD=DIRECTORY writes the page as it should be.
/// </summary>
[TestFixture]
internal sealed class FlagsPageTests
{
    private static readonly string[] Ours =
    [
        "certs",
        "datacenter",
        "enable-dashboard",
        "placement-goal",
        "min-free-disk-bytes",
        "audit-retention-bytes",
        "backup-dir",
        "backup-url",
        "backup-key-file",
        "backup-keep-days",
        "restore-from",
        "restore-at",
        "restore-with-erased",
        "replaces",
        "restore-bump-revision",
        "ignore-backups-of",
        "autopilot-failover-delay",
        "reported-etcd-version",
        "preferred-datacenters",
        "read-leases",
        "read-lease-prefixes",
        "autopilot-removal-delay",
        "leave-on-stop",
        "form-with-standbys",
        "observer",
        "seeds",
    ];

    [Test]
    public void The_page_of_flags_is_the_table_of_settings()
    {
        string page = Page();
        if (Environment.GetEnvironmentVariable("LOOM_RECORD") is { Length: > 0 } directory)
        {
            File.WriteAllText(Path.Combine(directory, "flags.md"), page);
        }

        Assert.That(
            File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "reference", "flags.md")),
            Is.EqualTo(page)
        );
    }

    private static string Page()
    {
        CultureInfo c = CultureInfo.InvariantCulture;
        StringBuilder text = new(
            "# Flags of `loom serve`\n\nEach is a variable too (`--data-dir`: `LOOM_DATA_DIR`, `ETCD_DATA_DIR`) and a key of `--config-file`. Some give only the first value of a [setting of the cluster](../operate/settings.md). Made from the table in the source; how they are read: [etcd-compatibility.md](etcd-compatibility.md#settings).\n\n"
        );
        text.Append(
            c,
            $"Durations have a unit: `100ms`, `5s`, `1h30m`, `7d`. As in etcd, a number without a unit is milliseconds for {Flags(SettingKind.Milliseconds)}, and seconds for {Flags(SettingKind.Seconds)}.\n\n"
        );
        text.Append("| flag | default | allowed | what it does |\n|---|---|---|---|\n");
        foreach (Setting setting in SettingTable.All.Where(s => s.Use == SettingUse.Works))
        {
            text.Append(
                c,
                $"| `--{setting.Name}`{(Ours.Contains(setting.Name) ? " (ours)" : "")} | {(setting.Default.Length > 0 ? $"`{setting.Default}`" : "")} | {setting.Bounds} | {setting.Help.Replace("|", "\\|", StringComparison.Ordinal)} |\n"
            );
        }

        text.Append(
            "\n## Flags of etcd that mean nothing here\n\nThey are accepted with one line in the log, so that units written for etcd start: "
        );
        text.AppendJoin(
            ", ",
            SettingTable
                .All.Where(s => s.Use == SettingUse.Ignored)
                .Select(s => $"`--{s.Name}`")
                .Order(StringComparer.Ordinal)
        );
        text.Append(
            ".\n\n## Flags of etcd that are refused\n\nIgnoring them would break what they ask for. Off or empty they are accepted.\n\n| flag | instead |\n|---|---|\n"
        );
        foreach (Setting setting in SettingTable.All.Where(s => s.Use == SettingUse.Refused))
        {
            text.Append(c, $"| `--{setting.Name}` | {setting.Help} |\n");
        }

        return text.ToString();
    }

    private static string Flags(SettingKind kind) =>
        string.Join(" and ", SettingTable.All.Where(s => s.Kind == kind).Select(s => $"`--{s.Name}`"));
}
