using System.Globalization;
using System.Text;
using Loom.Raft.Options;
using Loom.Store.Inspection;
using Loom.Store.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Model;

/// <summary>
/// Goal: default, bounds and help of an option stand in one table, and whatever users read says the same.
/// LOOM_RECORD=DIRECTORY writes the page of options as it should be.
/// </summary>
internal sealed class LoomOptionsTests
{
    private static readonly OptionEntry[] Options = [.. StoreOptionTable.All.Select(row => row.Entry)];

    [Test]
    [Category(Tier.Slow)]
    public void Properties_their_comments_and_their_checks_say_what_the_tables_say()
    {
        List<string> differences = OptionProperties.Differences<LoomOptions>(Options, options => options.Errors());
        Assert.That(differences, Is.Empty, string.Join('\n', differences));
    }

    [Test]
    public void A_login_that_the_configuration_lacks_counts_as_none() =>
        Assert.That(new LoomOptions { User = null!, Password = null! }.Errors(), Is.Empty);

    /// <summary>Method: each setter gets a value that is not the default, and only its own property may change.</summary>
    [Test]
    public void Each_row_gets_and_sets_the_property_of_its_name()
    {
        foreach (
            OptionRow row in StoreOptionTable.All.Where(row => row.Entry.Name != nameof(LoomOptions.BackupStorage))
        )
        {
            object value = row switch
            {
                OptionRow<string> => "other",
                OptionRow<bool> => true,
                OptionRow<int> => 12_345,
                OptionRow<long> => 12_345L,
                OptionRow<TimeSpan> => TimeSpan.FromTicks(12_345),
                OptionRow<PlacementGoal> => PlacementGoal.TwoDatacenters,
                OptionRow<TlsOptions?> => new TlsOptions(),
                OptionRow<IReadOnlyList<string>> => new[] { "other" },
                _ => new InitialMember[] { new("a", "a", MemberRole.Voter, []) },
            };
            LoomOptions options = new();
            Accessor("Set").DynamicInvoke(options, value);
            Assert.That(
                typeof(LoomOptions).GetProperty(row.Entry.Name)!.GetValue(options),
                Is.EqualTo(value),
                row.Entry.Name
            );
            Assert.That(Accessor("Get").DynamicInvoke(options), Is.EqualTo(value), row.Entry.Name);

            Delegate Accessor(string name) => (Delegate)row.GetType().GetProperty(name)!.GetValue(row)!;
        }
    }

    [Test]
    public void A_member_reports_every_option_by_its_name_but_not_the_token()
    {
        SortedDictionary<string, string> report = OwnSettings.Of(new LoomOptions { BackupKeepDays = 3 });
        Assert.That(
            report.Keys,
            Is.EquivalentTo(Options.Select(entry => entry.Name).Except(["ClusterToken", "Password"]))
        );
        Assert.That(
            (report["BackupKeepDays"], report["AutopilotFailoverDelay"], report["PeerTls"]),
            Is.EqualTo(("3", "30 s", "off"))
        );
    }

    [Test]
    public void The_page_of_options_is_the_tables()
    {
        string page = Page();
        if (Environment.GetEnvironmentVariable("LOOM_RECORD") is { Length: > 0 } directory)
        {
            File.WriteAllText(Path.Combine(directory, "options.md"), page);
        }

        Assert.That(
            File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "reference", "options.md")),
            Is.EqualTo(page)
        );
    }

    private static string Page()
    {
        StringBuilder text = new(
            "# Options of the library\n\nThe properties of `LoomOptions`, which are also the keys of [configuration](../embed/three-servers.md). A node has flags for most of them: [flags.md](flags.md). Some give only the first value of a [setting of the cluster](../operate/settings.md). Made from `StoreOptionTable`.\n\nConfiguration takes durations as `5s`, `100ms` or `00:00:05`, and bytes as a plain number.\n\n| option | default | allowed | what it is |\n|---|---|---|---|\n"
        );
        foreach (OptionEntry entry in Options)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"| `{entry.Name}` | {entry.DefaultText} | {entry.Bounds} | {entry.Help} |\n"
            );
        }

        return text.ToString();
    }

    [Test]
    public void An_observer_refuses_each_option_for_lasting_files_until_it_is_removed()
    {
        string[] seeds = ["http://127.0.0.1:2380"];
        LoomOptions options = new()
        {
            Seeds = [.. seeds],
            AuditRetentionBytes = 1 << 20,
            BackupDirectory = "backups",
            BackupKeyFile = "key",
            BackupKeepDays = 30,
        };

        foreach (string name in (string[])["AuditRetentionBytes", "BackupDirectory", "BackupKeyFile", "BackupKeepDays"])
        {
            Assert.That(options.Errors(), Has.One.EndsWith($"set {name} on members only."));
        }

        Assert.That(new LoomOptions { Seeds = [.. seeds] }.Errors(), Is.Empty);
    }
}
